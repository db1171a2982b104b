import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import pg from 'pg';
import { startEmbeddedPostgres } from '../../../../apps/cli/src/postgres/embedded-postgres.js';
import { positiveInteger } from '../../../../test/support/measuring/option-parsers.js';
import { summarize } from '../../../../test/support/measuring/statistics.js';
import { TimedStarts } from './timed-starts.js';

type Build = { readonly checkout: string; readonly starts: TimedStarts; readonly rounds: Record<string, number>[] };

export function startCommand(): Command {
  return new Command('start')
    .description('how long a node, a command and a script take to start, for several builds in turns')
    .argument('[checkouts...]', 'folders in which `npm run pack` has run; ratios are to the first', ['.'])
    .option('--rounds <count>', 'starts of each program', positiveInteger, 15)
    .action(async (checkouts: readonly string[], { rounds }: { rounds: number }) => {
      const folder = await mkdtemp(join(tmpdir(), 'latchkey-start-'));
      try {
        // Under root, Postgres runs as another user.
        await chmod(folder, 0o711);
        report(await measure(checkouts, rounds, folder));
      } finally {
        await rm(folder, { recursive: true, force: true });
      }
    });
}

async function measure(checkouts: readonly string[], rounds: number, folder: string): Promise<Build[]> {
  const dataDirectory = join(folder, 'postgres');
  const postgres = await startEmbeddedPostgres({ dataDirectory, port: 0, log: () => undefined });
  const pool = new pg.Pool({ connectionString: postgres.url });
  try {
    const builds: Build[] = [];
    for (const [index, checkout] of checkouts.entries()) {
      const name = `build_${index}`;
      await pool.query(`CREATE DATABASE ${name}`);
      const starts = new TimedStarts(checkout, {
        LATCHKEY_DATABASE_URL: Object.assign(new URL(postgres.url), { pathname: name }).href,
        XDG_STATE_HOME: join(folder, name),
      });
      // The first start creates the tables, and reads the files from disk.
      await starts.round();
      builds.push({ checkout, starts, rounds: [] });
    }
    for (let round = 0; round < rounds; round += 1)
      for (const build of round % 2 === 0 ? builds : builds.toReversed()) build.rounds.push(await build.starts.round());
    return builds;
  } finally {
    await pool.end();
    await postgres.stop();
  }
}

function report(builds: readonly Build[]): void {
  const firstRounds = builds[0]?.rounds ?? [];
  console.log(`Medians of ${firstRounds.length} rounds on Node ${process.versions.node}`);
  for (const title of Object.keys(firstRounds[0] ?? {})) {
    console.log(title);
    for (const { checkout, rounds } of builds) {
      const times = rounds.map((round) => round[title] ?? Number.NaN);
      const { p50, min, max } = summarize(times.map((ms, round) => ms / (firstRounds[round]?.[title] ?? Number.NaN)));
      const ratio = rounds === firstRounds ? '' : `: ${p50.toFixed(2)}x (${min.toFixed(2)} to ${max.toFixed(2)})`;
      console.log(`${summarize(times).p50.toFixed(0).padStart(7)} ms  ${checkout}${ratio}`);
    }
  }
}
