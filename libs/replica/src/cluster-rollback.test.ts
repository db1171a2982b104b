import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { LogStoreError } from './ports/log-store.js';
import type { ConfirmedPosition } from './ports/store-witness.js';
import { backupOf, IdentityCluster, LONG_MS, phaseOf } from './test-support/identity-cluster.js';
import type { TestNode } from './test-support/replica-cluster.js';

const UNAVAILABLE = new LogStoreError('unavailable', 'no connection');

let cluster: IdentityCluster;
let leader: TestNode;
let lost: TestNode;
let behind: TestNode;
let rollBack: () => void;

/** Only `leader` and `lost` hold the write "acknowledged"; `rollBack` takes it from the store of `lost`. */
beforeEach(async () => {
  cluster = new IdentityCluster();
  leader = await cluster.begun();
  [lost, behind] = cluster.followersOf(leader);
  await cluster.stopNode(behind);
  const { hardState, base, entries, checkpoint } = backupOf(lost.disk);
  await cluster.outcome(leader.propose('acknowledged'));
  rollBack = () => void Object.assign(lost.disk, { hardState, base, entries, checkpoint });
});

afterEach(() => cluster.stop());

async function expectWriteToSurvive(): Promise<void> {
  await cluster.stopNode(leader);
  await behind.restart();
  await cluster.clock.advance(LONG_MS);
  expect(phaseOf(lost)).toBe('rejoining');
  expect(behind.replica.status().leaderId).toBeNull();
  await leader.restart();
  await cluster.isVoterAgain(lost);
  await cluster.write(await cluster.agreedLeader(), 1, 'after');
  expect(await cluster.converged(1)).toContain('acknowledged');
}

const lossIsRecorded = () => cluster.clock.until(() => lost.events.includes('rejoining: corrupt'));
const failWrite = () => lost.store.failNextPersist({ code: 'unavailable', isWritten: false });

describe('a store that is rolled back under a running node', () => {
  it('is marked when a reload shows it', async () => {
    rollBack();
    failWrite();
    await lossIsRecorded();
    await expectWriteToSurvive();
  });

  it('is marked although the node is one of two voters, so that the quorum needs it', async () => {
    await cluster.outcome(leader.replica.changeMembership({ type: 'remove', node: behind.id }));
    rollBack();
    failWrite();
    await cluster.clock.advance(LONG_MS);
    expect(lost.events).toContain('rejoining: corrupt');
    expect(phaseOf(lost)).toBe('rejoining');
  });

  it('is marked when it rejects the next append as a bug of its caller', async () => {
    rollBack();
    void leader.propose('next').catch(() => undefined);
    await lossIsRecorded();
    await expectWriteToSurvive();
  });

  it('is marked although another failure is reported before the mark is written', async () => {
    rollBack();
    failWrite();
    lost.markLostFaults.push(UNAVAILABLE, UNAVAILABLE);
    await cluster.clock.until(() => lost.markLostFaults.length === 1);
    lost.replica.storeFoundCorrupt(new LogStoreError('corrupt', 'a bad row'));
    await lossIsRecorded();
    await expectWriteToSurvive();
  });

  it.each([
    ['before any call has failed', async () => undefined],
    [
      'while it waits to reload',
      async () => {
        const load = vi.spyOn(lost.store, 'load').mockRejectedValue(UNAVAILABLE);
        await cluster.clock.until(() => phaseOf(lost) === 'recovering');
        load.mockRestore();
      },
    ],
    [
      'between two attempts to mark it',
      async () => {
        lost.markLostFaults.push(UNAVAILABLE);
        await cluster.clock.until(() => lost.markLostFaults.length === 0);
      },
    ],
  ])('is marked when the node is stopped %s', async (_when, moment) => {
    rollBack();
    failWrite();
    await moment();
    expect(lost.disk.identity.lost).toBeNull();
    await cluster.stopNode(lost);
    expect(lost.disk.identity.lost).toBe('corrupt');
    await lost.restart();
    await expectWriteToSurvive();
  });

  it('is marked when a peer refuses it, though the next process meets only a peer that would not', async () => {
    await cluster.clock.advance(LONG_MS);
    await cluster.stopNode(lost);
    rollBack();
    await lost.restart();
    await cluster.clock.until(() => lost.disk.identity.lost !== null);
    await cluster.stopNode(lost);
    await cluster.stopNode(leader);
    await lost.restart();
    await expectWriteToSurvive();
  });
});

describe('a store that fails, and is rolled back only after the process has ended', () => {
  let note: ConfirmedPosition | null;

  beforeEach(async () => {
    note = null;
    lost.witness = { write: (position) => (note = position), read: () => note, erase: () => (note = null) };
    await cluster.stopNode(lost);
    await lost.restart();
    await cluster.clock.until(() => phaseOf(lost) === 'running');
    vi.spyOn(lost.store, 'load').mockRejectedValue(UNAVAILABLE);
    failWrite();
  });

  it.each(['running', 'recovering'])('is refused by the next process, after a stop while %s', async (phase) => {
    await cluster.clock.until(() => phaseOf(lost) === phase);
    await cluster.stopNode(lost);
    await cluster.stopNode(leader);
    rollBack();
    await lost.restart();
    await expectWriteToSurvive();
  });

  it('is used again if it has lost nothing after all, and the note is erased', async () => {
    await cluster.stopNode(lost);
    expect(note).not.toBeNull();
    await lost.restart();
    await cluster.clock.until(() => phaseOf(lost) === 'running');
    expect({ note, lost: lost.disk.identity.lost }).toEqual({ note: null, lost: null });
  });
});

describe('a store that has lost nothing', () => {
  it('is not marked when the node is stopped after a failed write', async () => {
    failWrite();
    await cluster.stopNode(lost);
    expect(lost.disk.identity.lost).toBeNull();
  });

  it('is not taken back from a later process when the node is stopped', async () => {
    lost.store.failNextPersist({ code: 'fenced', isWritten: false });
    const { epoch } = lost.disk.identity;
    await cluster.stopNode(lost);
    expect(lost.disk.identity).toMatchObject({ epoch, lost: null });
  });
});
