import { Command, Option } from 'commander';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { listOf, positiveInteger, positiveNumber } from '../../../../test/support/measuring/option-parsers.js';
import { ALL_SYSTEMS } from '../peers/all-systems.js';
import { SYSTEM_NAMES, type System, type SystemName } from '../peers/system.js';
import { FULL_SETTINGS, QUICK_SETTINGS, type ComparisonSettings } from './comparison-settings.js';
import { runDelayed } from './delayed-run.js';
import { describeMachine, isMemoryFolder } from '../../../../test/support/measuring/machine.js';
import { Reporter } from './report/reporter.js';
import { runComparison } from './run-comparison.js';
import { SystemProcess } from './system-process.js';
import type { Stage } from './workload.js';
import { selectContests, WORKLOAD_CHOICES } from './workloads/all-workloads.js';

const PEER_NAMES = SYSTEM_NAMES.filter((name) => name !== 'latchkey');

export type CompareFlags = Partial<ComparisonSettings> & {
  readonly quick?: boolean;
  readonly all?: boolean;
  readonly only?: readonly string[];
  readonly peers: readonly (SystemName | 'none')[];
  readonly minutes?: number;
  readonly out: string;
  readonly dataFolder: string;
};

/** The same work against Latchkey and every peer that is installed. */
export function compareCommand(): Command {
  return new Command('compare')
    .description('Runs the same work against Latchkey and each installed peer, in turns.')
    .option('--quick', 'a smoke test: one short round at small sizes')
    .option('--all', 'add the optional workloads, and run each workload on every peer that supports it')
    .option('--only <workloads>', WORKLOAD_CHOICES.join(', '), listOf(WORKLOAD_CHOICES))
    .option('--peers <names>', `${PEER_NAMES.join(', ')} or none`, listOf([...PEER_NAMES, 'none']), PEER_NAMES)
    .option('--rounds <count>', `default ${FULL_SETTINGS.rounds}`, positiveInteger)
    .option('--time-scale <factor>', 'multiplies the length of turns and warm-up windows', positiveNumber)
    .option('--sessions <count>', `idle sessions; default ${FULL_SETTINGS.sessions}`, positiveInteger)
    .option('--large-keys <count>', `keys at the restart; default ${FULL_SETTINGS.largeKeys}`, positiveInteger)
    .option(
      '--round-trip-ms <count>',
      'between members, and to their clients; needs root, iproute2 and python3',
      positiveNumber,
    )
    .addOption(new Option('--echo-ms <count>').argParser(positiveNumber).hideHelp())
    // For `publish`: any of `CompareFlags`.
    .addOption(new Option('--plan <json>').argParser((text): unknown => JSON.parse(text)).hideHelp())
    .option('--minutes <count>', 'stop after this time, and report what is missing', positiveNumber)
    .option('--out <folder>', 'for results.md and results.json', join('dist', 'benchmarks'))
    .option('--data-folder <folder>', 'where the members keep their data while they run', tmpdir())
    .action(({ plan, ...flags }: CompareFlags & { readonly plan?: object }, command: Command) =>
      compare({ ...flags, ...plan }, command),
    );
}

async function compare(flags: CompareFlags, command: Command): Promise<void> {
  const { quick = false, all = false, only = null, peers, minutes, out, dataFolder, ...sizes } = flags;
  const settings = { ...(quick ? QUICK_SETTINGS : FULL_SETTINGS), ...sizes };
  if (await isMemoryFolder(dataFolder))
    command.error(`${dataFolder} is in memory, where fsync costs nothing: choose another --data-folder`);
  if (flags.roundTripMs !== undefined && flags.echoMs === undefined) {
    process.exitCode = await runDelayed(flags.roundTripMs).catch((error: Error) => command.error(error.message));
    return;
  }
  const { systems, skipped } = installed(peers);
  for (const { name, missing } of skipped) console.log(`${name} is skipped: ${missing} is not installed`);
  const reporter = new Reporter(out, {
    startedAt: new Date().toISOString(),
    mode: quick ? 'quick' : 'full',
    settings,
    machine: describeMachine(),
    systems: await Promise.all(
      systems.map(async (system) => ({
        name: system.name,
        title: system.title,
        isReplicated: system.isReplicated ?? true,
        version: await system.version(),
      })),
    ),
    skipped,
  });
  const contests = selectContests({ systems, only, all });
  const launch = (system: SystemName, stage: Stage): SystemProcess =>
    new SystemProcess({ system, stage, settings, dataFolder });
  await runComparison({ contests, settings, launch, signal: stopSignal(minutes) }, reporter);
  reporter.finish();
  if (reporter.hasFailures) process.exitCode = 1;
}

function stopSignal(minutes: number | undefined): AbortSignal {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stop.abort('interrupted'));
  if (minutes !== undefined) setTimeout(() => stop.abort(`stopped after ${minutes} minutes`), minutes * 60_000).unref();
  return stop.signal;
}

function installed(peers: CompareFlags['peers']): {
  readonly systems: readonly System[];
  readonly skipped: readonly { readonly name: SystemName; readonly missing: string }[];
} {
  const systems = SYSTEM_NAMES.filter((name) => name === 'latchkey' || peers.includes(name)).map(
    (name) => ALL_SYSTEMS[name],
  );
  const checked = systems.map((system) => ({ system, missing: system.missing() }));
  return {
    systems: checked.filter(({ missing }) => missing === null).map(({ system }) => system),
    skipped: checked.flatMap(({ system, missing }) => (missing === null ? [] : [{ name: system.name, missing }])),
  };
}
