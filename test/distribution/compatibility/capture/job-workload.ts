import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Latchkey } from '@latchkey/sdk';
import { waitFor } from '../../../support/wait-for.js';

/** A daily schedule, and the fire time for which the jobs `report` and `broken` have run. */
export type RecordedJobs = { readonly schedule: string; readonly fireTimeMs: number };
export type ReleasedCli = { readonly entry: string; readonly url: string; readonly token: string };

/** Long enough to start the jobs before their fire time. */
const LEAD_SECONDS = 5;

/** Leaves the records that the SDK and the CLI keep in ordinary keys, and that a later version of them must resume from. */
export async function writeJobs(client: Latchkey, { entry, url, token }: ReleasedCli): Promise<RecordedJobs> {
  const cwd = mkdtempSync(join(tmpdir(), 'latchkey-capture-'));
  const env = { ...process.env, LATCHKEY_ENDPOINTS: url, LATCHKEY_TOKEN: token };
  const cli = (line: string): Promise<unknown> =>
    promisify(execFile)(process.execPath, [entry, ...line.split(' ')], { cwd, env });
  try {
    writeFileSync(join(cwd, 'synced.yaml'), 'edited: 1\ndeleted: 1\nchanged: 1\ndropped: 1\n');
    await cli('config sync .');
    await cli('config set synced/edited 50 -m incident');
    await cli('config delete synced/deleted');
    await cli('once seed -- true');
  } finally {
    rmSync(cwd, { recursive: true });
  }
  await client.runOnce('migrate/v1', () => ({ tables: 3 }));
  await saveCheckpoints(client, 'outbox', { count: 2 });
  await saveCheckpoints(client, 'tenants', { names: ['eu/shop', '100%'] });
  return runCronJobs(client);
}

async function saveCheckpoints(
  client: Latchkey,
  group: string,
  two: { count: 2 } | { names: [string, string] },
): Promise<void> {
  const saved = new Set<string>();
  const member = await client.partitions(group, { ...two, settleMs: 0 }).join(async ({ name, save }) => {
    await save({ after: name });
    saved.add(name);
  });
  await waitFor(`the checkpoints of ${group}`, () => saved.size === 2 || null);
  await member.leave();
}

/** A daily schedule that is about to fire. */
export function dailySoon(): RecordedJobs {
  const at = new Date((Math.floor(Date.now() / 1_000) + LEAD_SECONDS) * 1_000);
  return {
    schedule: `${at.getUTCSeconds()} ${at.getUTCMinutes()} ${at.getUTCHours()} * * *`,
    fireTimeMs: at.getTime(),
  };
}

async function runCronJobs(client: Latchkey): Promise<RecordedJobs> {
  const { schedule, fireTimeMs } = dailySoon();
  const started = new Set<string>();
  const jobs = await Promise.all(
    ['report', 'broken'].map((name) => {
      const work = (): void => {
        started.add(name);
        if (name === 'broken') throw new Error('failed on purpose');
      };
      return client.cron(name, schedule, work, { catchUp: true, logger: { ...console, error: () => undefined } });
    }),
  );
  await waitFor('the cron jobs', () => started.size === jobs.length || null, 60_000);
  await Promise.all(jobs.map((job) => job.stop()));
  return { schedule, fireTimeMs };
}
