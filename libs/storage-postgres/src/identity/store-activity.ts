import { setTimeout } from 'node:timers/promises';
import type { ClientBase } from 'pg';
import { STORE_ROW } from '../schema-names.js';

/** A node that participates in Raft rewrites the store row at least once a second, even when idle. */
const WATCH_MS = 1_500;
const WATCH_STEP_MS = 100;

/** Whether a process writes to the store. Must not be called in a transaction with a fixed snapshot. */
export async function isBeingWritten(client: ClientBase): Promise<boolean> {
  const version = async (): Promise<string | undefined> =>
    (await client.query<{ readonly version: string }>(`SELECT xmin::text AS version FROM ${STORE_ROW}`)).rows[0]
      ?.version;
  const before = await version();
  for (let waitedMs = 0; waitedMs < WATCH_MS; waitedMs += WATCH_STEP_MS) {
    await setTimeout(WATCH_STEP_MS);
    if ((await version()) !== before) return true;
  }
  return false;
}
