// How the server raises the tokens of a copy, on the real state machine.
import { logIndex, nodeId, term, type Membership } from '@latchkey/raft';
import type { FoundCopy } from '@latchkey/replica';
import {
  AttachedKeys,
  BEHAVIOURS,
  clockRevision,
  CorruptStateRows,
  decodeMeta,
  key,
  metaRow,
  RESTORE_REVISION_STEP,
  revision,
  SECTIONS,
  type Behaviour,
  type Command,
  type StateMeta,
} from '@latchkey/state-machine';
import { describe, expect, it, onTestFinished, vi, type MockInstance } from 'vitest';
import { renewStore } from '../../../apps/server/src/copies/renew-store.js';
import { storeRepairs } from '../../../apps/server/src/copies/store-repairs.js';
import { grant, lease, put } from '../../../libs/state-machine/src/test-support/commands.js';
import { timedEnter } from '../../../libs/state-machine/src/test-support/lock-commands.js';
import { LogWriter, NODE_ID } from './test-support/log-writer.js';
import { SimulatedDatabase } from './test-support/simulated-database.js';
import { StoryClock } from './test-support/story-clock.js';

const JUMP = { raisesTokens: true, endsLeases: false, renamesHistory: false };
const LOCKS_END = { ...JUMP, endsLeases: true };
const NEW_HISTORY = { ...LOCKS_END, renamesHistory: true };
const QUOTA_BYTES = 1_000_000;
const NO_MEMBERS: Membership = { voters: [], votersOutgoing: [], learners: [] };

class Copy {
  readonly clock = new StoryClock();
  readonly database = new SimulatedDatabase(this.clock);
  readonly warn = vi.fn();

  /** Writes as a cluster of this version. */
  write(version: Behaviour, ...commands: Command[]): LogWriter {
    const writer = new LogWriter(this.database, this.clock).start(version);
    writer.run({ type: 'clusterUpdate', version, quotaBytes: QUOTA_BYTES }, version);
    for (const command of commands) writer.run(command, version);
    return writer;
  }

  repairs(stores = this.database.stores()) {
    const { clock, warn } = this;
    const settings = { nodeId: NODE_ID };
    return storeRepairs({ settings, logger: { warn }, clock, openStores: async () => stores });
  }

  renew(found: Partial<FoundCopy> = {}, repairs = this.repairs()) {
    const databaseNowMs = this.clock.wallTimeMs();
    const usual = { reason: 'why', verdict: JUMP, mayBeRestart: false, declaredRevision: null };
    return repairs.renew({ ...usual, databaseNowMs, ...found });
  }

  /** Changes the metadata of the checkpoint. */
  editMeta(fields: Partial<StateMeta>): void {
    const rows = this.database.disk.checkpoint?.rows;
    for (const [name, row] of rows ?? [])
      if (row.key[0] === SECTIONS.meta) rows?.set(name, metaRow({ ...decodeMeta(row), ...fields }));
  }
}

const WORKLOAD = [grant(1), put('plain', ''), put('leased', '', { leaseId: lease(1) })];

describe('a copy gets the revision of the clock, in a term of its own', () => {
  it.each([
    { verdict: JUMP, version: 9, says: /kept the leases$/, keepsLog: true },
    { verdict: JUMP, version: 8, says: /kept the leases$/, keepsLog: true },
    { verdict: LOCKS_END, version: 9, says: /ended the leases/, keepsLog: false },
    { verdict: NEW_HISTORY, version: 9, says: /new history/, keepsLog: false },
  ] as const)('at version $version: $says', async (given) => {
    const { verdict, version, says, keepsLog } = given;
    const copy = new Copy();
    const before = copy.write(version, ...WORKLOAD).machine;
    const [first, { disk }] = [clockRevision(copy.clock.wallTimeMs()), copy.database];
    const renewed = await copy.renew({ verdict });
    expect(renewed).toMatchObject({ revision: first, lastIndex: copy.database.end.lastIndex });
    expect(renewed.lastIndex).toBe(before.lastApplied + (keepsLog && version === 8 ? 2 : 1));
    expect(disk.hardState).toEqual({ currentTerm: 2, votedFor: NODE_ID });
    expect(disk.checkpoint?.meta.membership).toEqual(keepsLog ? undefined : { ...NO_MEMBERS, voters: [NODE_ID] });
    expect(copy.warn.mock.calls).toEqual([[expect.stringMatching(says), { reason: 'why', revision: first }]]);

    const after = copy.write(version).machine;
    expect([after.revision, after.compactRevision]).toEqual([first, keepsLog ? before.compactRevision : first]);
    const kept = [after.get(key('plain')), after.get(key('leased')), after.lease(lease(1))].map(Boolean);
    expect(kept).toEqual([true, !verdict.endsLeases, !verdict.endsLeases]);
    expect(after.historyId === before.historyId).toBe(!verdict.renamesHistory);
  });

  it('and keeps its timed holds when its locks end', async () => {
    const copy = new Copy();
    copy.write(9, grant(1), timedEnter('a', 1, 11));
    await copy.renew({ verdict: NEW_HISTORY });
    expect([...copy.write(9).machine.leases()].map(({ leaseId }) => leaseId)).toEqual([lease(11)]);
  });

  it('and refuses older builds before it writes a jump', async () => {
    const copy = new Copy();
    copy.write(8);
    const stores = copy.database.stores();
    const requireClusterVersion = vi.fn(() => Promise.reject(new Error('lost')));
    Object.assign(stores.logStore, { requireClusterVersion });
    await expect(copy.renew({}, copy.repairs(stores))).rejects.toThrow('lost');
    expect([requireClusterVersion.mock.calls, copy.database.end.term]).toEqual([[[BEHAVIOURS.jumps]], 1]);
    await expect(stores.logStore.load()).rejects.toThrow('closed');
  });

  it('from a snapshot if its log has not begun, and from a jump after that', async () => {
    const copy = new Copy();
    await copy.renew();
    expect(copy.database.disk).toMatchObject({ base: { index: 1 }, entries: [] });
    copy.clock.tick();
    await copy.renew();
    expect(copy.database.disk.entries.map(({ index }) => index)).toEqual([2, 3]);
  });

  it('from a jump if its log has a single entry', async () => {
    const copy = new Copy();
    new LogWriter(copy.database, copy.clock).start();
    await copy.renew();
    expect(copy.database.disk.entries.map(({ index }) => index)).toEqual([1, 2]);
  });
});

describe('the revision that a copy has issued', () => {
  const STEP = RESTORE_REVISION_STEP;
  const RESTORED = revision(STEP + 1);

  /** As after the restore of a backup whose last write had revision 2, but whose step is counted from 1. */
  async function restored(): Promise<Copy> {
    const copy = new Copy();
    copy.write(9, put('a', ''));
    await copy.renew({ verdict: LOCKS_END, declaredRevision: RESTORED });
    copy.database.disk.hardState = { ...copy.database.disk.hardState, votedFor: null };
    return copy;
  }
  const allAt = (at: number) => ({ revision: revision(at), compactRevision: revision(at), readableFrom: revision(at) });
  const noop = ({ database }: Copy): unknown =>
    database.disk.entries.push({ type: 'noop', index: logIndex(database.end.lastIndex + 1), term: term(2) });

  it.each<readonly [string, (copy: Copy) => unknown, number]>([
    ['its last write, if it was restored and never used', () => null, 2],
    ['that before the step of such a restore', (copy) => copy.editMeta(allAt(STEP + 7)), 7],
    [
      'its own, if a node has voted',
      ({ database: { disk } }) => (disk.hardState = { ...disk.hardState, votedFor: NODE_ID }),
      RESTORED,
    ],
    ['its own, if it has a log', noop, RESTORED],
    ['its own, if not all of it is compacted', (copy) => copy.editMeta({ compactRevision: revision(STEP) }), RESTORED],
  ])('is %s', async (_what, change, issued) => {
    const copy = await restored();
    change(copy);
    expect(await copy.renew({ verdict: LOCKS_END, declaredRevision: 0 })).toMatchObject({ revision: issued + 1 });
  });
});

describe('a copy is left as it is', () => {
  it.each(['voters', 'votersOutgoing', 'learners'])('if its cluster has other %s', async (kind) => {
    const copy = new Copy();
    const membership = { ...NO_MEMBERS, [kind]: [NODE_ID, nodeId('n2')] };
    copy.database.disk.entries.push({ type: 'membership', index: logIndex(1), term: term(1), membership });
    await expect(copy.renew()).rejects.toMatchObject({ code: 'foreign' });
  });

  it('if a node would refuse the new state', async () => {
    const copy = new Copy();
    copy.write(9, ...WORKLOAD);
    const renewal = { nodeId: NODE_ID, clock: copy.clock, verdict: LOCKS_END };
    const renewing = renewStore(copy.database.stores(), { ...renewal, revisionAbove: () => 1 });
    await expect(renewing).rejects.toBeInstanceOf(CorruptStateRows);
    expect(copy.database.disk.checkpoint).toBeNull();
  });

  it('if the new state would keep a key of an ended lease, which only its last row shows', async () => {
    const copy = new Copy();
    copy.write(9, ...WORKLOAD);
    const noting = vi.spyOn(AttachedKeys.prototype, 'note').mockReturnValue();
    onTestFinished(() => noting.mockRestore());
    await expect(copy.renew({ verdict: LOCKS_END })).rejects.toThrow('which does not live');
    expect(copy.database.disk.checkpoint).toBeNull();
  });

  it('if the clocks differ, unless it may only have been restarted', async () => {
    const copy = new Copy();
    const { machine } = copy.write(9, ...WORKLOAD);
    await expect(copy.renew({ databaseNowMs: 0 })).rejects.toMatchObject({ code: 'unavailable' });
    const renewed = await copy.renew({ databaseNowMs: 0, mayBeRestart: true });
    expect(renewed.revision).toBe(machine.revision + 100_000_000);
    expect(copy.warn).toHaveBeenCalledWith(expect.any(String), { problem: expect.stringContaining('differ by') });
  });
});

it('closes each view of the checkpoint, and stages no empty page', async () => {
  const copy = new Copy();
  copy.write(9, ...WORKLOAD);
  await copy.renew({ verdict: LOCKS_END });
  copy.write(9, grant(2));
  const stores = copy.database.stores();
  const { checkpoints } = stores;
  const [openView, stageSnapshot] = [
    checkpoints.openView.bind(checkpoints),
    checkpoints.stageSnapshot.bind(checkpoints),
  ];
  const [closes, appends]: [MockInstance[], MockInstance[]] = [[], []];
  checkpoints.openView = async () => {
    const view = await openView();
    if (view !== null) closes.push(vi.spyOn(view, 'close'));
    return view;
  };
  checkpoints.stageSnapshot = async (meta) => {
    const staging = await stageSnapshot(meta);
    appends.push(vi.spyOn(staging, 'append'));
    return staging;
  };
  await copy.renew({ verdict: LOCKS_END }, copy.repairs(stores));
  expect(new Set(closes.map(({ mock }) => mock.calls.length))).toEqual(new Set([1]));
  expect(appends[0]).not.toHaveBeenCalledWith([]);
  const after = copy.write(9).machine;
  expect([after.get(key('plain'))?.modRevision, after.lease(lease(2))]).toEqual([2, null]);
});

it('tells the age of the last command in the log', async () => {
  const copy = new Copy();
  expect(await copy.repairs().msSinceLastWrite()).toBe(Infinity);
  copy.write(9);
  const writtenAtMs = copy.clock.nowMs();
  await copy.clock.advance(7);
  copy.database.disk.entries.push({ type: 'noop', index: logIndex(copy.database.end.lastIndex + 1), term: term(1) });
  expect(await copy.repairs().msSinceLastWrite()).toBe(copy.clock.nowMs() - writtenAtMs);
});
