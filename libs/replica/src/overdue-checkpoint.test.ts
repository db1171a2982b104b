import type { LogEntry } from '@latchkey/raft';
import { beforeEach, describe, expect, it } from 'vitest';
import { ByteSlab } from './proposals/byte-slab.js';
import { CHECKPOINT_RETRY_MIN_MS, MAX_CHECKPOINTS_BEHIND, RELOAD_BACKOFF_MIN_MS } from './limits.js';
import type { LogStoreErrorCode } from './ports/log-store.js';
import { sealProposal } from './proposals/proposal-envelope.js';
import { textCommand } from './test-support/recording-state-machine.js';
import { commandEntry, persistEffect, ScriptedReplica } from './test-support/scripted-replica.js';

const EVERY_BYTES = 1_000;
const OTHER_INCARNATION = 1;

/** So large that a checkpoint is due after each. */
function largeEntry(index: number): LogEntry {
  const command = textCommand('x'.repeat(EVERY_BYTES));
  return commandEntry(
    index,
    sealProposal({ incarnation: OTHER_INCARNATION, sequence: index }, command, new ByteSlab()),
  );
}

describe('a log that grows while no checkpoint can be saved', () => {
  let node: ScriptedReplica;

  beforeEach(async () => {
    node = new ScriptedReplica({ checkpointEveryBytes: EVERY_BYTES });
    await node.start();
  });

  function failSaves(count: number, code: LogStoreErrorCode = 'unavailable'): void {
    for (let at = 0; at < count; at += 1) node.checkpointStore.failNext('save', { code, isWritten: false });
  }

  async function apply(from: number, to: number): Promise<void> {
    const entries = Array.from({ length: to - from + 1 }, (_, at) => largeEntry(from + at));
    await node.effects(persistEffect(to, ...entries), { type: 'apply', entries });
  }

  it('is borne up to a limit; beyond it the node is silent until the checkpoint is saved', async () => {
    failSaves(4);
    await apply(1, 1);
    await apply(2, MAX_CHECKPOINTS_BEHIND);
    await node.clock.advance(CHECKPOINT_RETRY_MIN_MS);
    expect(node.replica.status()).toMatchObject({ phase: 'running', checkpointIndex: 0 });
    const last = MAX_CHECKPOINTS_BEHIND + 1;
    await apply(last, last);
    await node.clock.advance(2 * CHECKPOINT_RETRY_MIN_MS);
    expect([node.replica.status().phase, node.store.loadCount]).toEqual(['recovering', 1]);
    await node.clock.advance(RELOAD_BACKOFF_MIN_MS);
    expect(node.replica.status()).toMatchObject({ phase: 'running', checkpointIndex: 1 });
    expect(node.loaded.at(-1)?.checkpoint?.index).toBe(1);
    // The new core gives the entries after it once more: the next checkpoint is of all that has come meanwhile.
    await node.effects({ type: 'apply', entries: node.loaded.at(-1)?.entries.slice(1) ?? [] });
    expect(node.checkpointedIndexes).toEqual([1, last]);
  });

  it('is reported in bytes, until a checkpoint covers it', async () => {
    const lagInCheckpoints = (): number => Math.floor(Number(node.replica.status().checkpointLagBytes) / EVERY_BYTES);
    failSaves(1);
    await apply(1, 1);
    expect(lagInCheckpoints()).toBe(1);
    await apply(2, 3);
    expect(lagInCheckpoints()).toBe(3);
    await node.clock.advance(CHECKPOINT_RETRY_MIN_MS);
    await apply(4, 4);
    expect(node.replica.status()).toMatchObject({ checkpointIndex: 4, checkpointLagBytes: 0 });
  });

  it('ends the node when the database turns out to be another process’s meanwhile', async () => {
    failSaves(1);
    await apply(1, 1);
    await apply(2, MAX_CHECKPOINTS_BEHIND + 1);
    failSaves(1);
    failSaves(1, 'fenced');
    await node.clock.advance(CHECKPOINT_RETRY_MIN_MS);
    expect(node.failure).toMatchObject({ code: 'fenced' });
  });
});
