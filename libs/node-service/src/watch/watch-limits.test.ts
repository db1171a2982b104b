import { LogStoreError } from '@latchkey/replica';
import { key, prefixRange, singleKey, type ApplyResult } from '@latchkey/state-machine';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { PastValues } from '../cluster/history/past-values.js';
import { EventBatch } from './event-batch.js';
import { MAX_HOLD_MS, MAX_LARGE_SEND_BYTES } from './large-sends.js';
import { LARGE_MESSAGE_BYTES } from './shared-message.js';
import { Client, SteppedHub } from './test-support/stepped-hub.js';
import { MAX_BEHIND_MS, MAX_READING_WATCHES, PROGRESS_INTERVAL_MS } from './watch-hub.js';

const MIB = 1024 * 1024;
const HALF_MIB = MIB / 2;
const KEY_A = singleKey(key('a'));
const blocked = (): Client => Object.assign(new Client(), { isWritable: false });

/** Tells the hub of a revision that is not in the history. Its events share one value. */
function announce({ hub, log }: SteppedHub, revision: number, byteCounts: readonly (number | null)[]): void {
  const [value, record] = [new Uint8Array(MIB), log.machine.get(key('a'))];
  const events = byteCounts.map((count) =>
    count === null
      ? { type: 'delete', key: 'a', modRevision: revision, previous: null }
      : { type: 'put', record: { ...record, modRevision: revision, value: value.subarray(0, count) }, previous: null },
  );
  hub.applied({ revisions: [{ revision, events }] } as unknown as ApplyResult);
}

describe('a watch that keeps up', () => {
  it('costs one deferred call and one job for a turn, and nothing once it is closed', async () => {
    const world = new SteppedHub();
    const client = world.open();
    for (let count = 0; count < 2; count += 1) world.write();
    await world.settle();
    world.hub.writable();
    world.jump(() => undefined);
    world.hub.remove(client.watch);
    world.write();
    await world.settle();
    expect([client.seen, world.startCount]).toEqual([[2, 3], 2]);
    await world.advance(1_000);
    expect(world.clock.armedTimerCount).toBe(0);
  });

  it('is live at once if its first revision has yet to be distributed, and is told no progress before that', async () => {
    const world = new SteppedHub();
    const first = world.open();
    world.write();
    world.hub.remove(first.watch);
    const client = world.open({ from: 2 });
    expect(client.watch.behindSinceMs).toBeNull();
    await world.advance(PROGRESS_INTERVAL_MS);
    expect(client.seen).toEqual([2]);
  });

  it('on a range is matched no more once it is closed', async () => {
    const world = new SteppedHub();
    const matching = vi.spyOn(EventBatch.prototype, 'matching');
    onTestFinished(() => matching.mockRestore());
    world.open({ range: prefixRange('b') });
    world.hub.remove(world.open().watch);
    world.write();
    await world.settle();
    expect(matching).not.toHaveBeenCalled();
  });

  it('is matched only against writes that can concern it', async () => {
    const world = new SteppedHub();
    const [matching, indexKeys] = [
      vi.spyOn(EventBatch.prototype, 'matching'),
      vi.spyOn(EventBatch.prototype, 'indexKeys'),
    ];
    const [plain, other] = [false, true].map((withPrevious) => world.open({ range: KEY_A, withPrevious }));
    const rest = [prefixRange('c'), singleKey(key('aa'))].map((range) => world.open({ range }));
    world.hub.remove((other as Client).watch);
    for (const name of ['a', 'b']) world.write(name);
    await world.settle();
    const isIndexed = ['a', 'b'].map((name) => indexKeys.mock.calls[0]?.[0](name));
    expect([plain?.seen, matching.mock.calls, isIndexed]).toEqual([[2], [[KEY_A]], [true, false]]);
    for (const client of [plain, rest[1]]) world.hub.remove((client as Client).watch);
    world.write();
    await world.settle();
    expect(indexKeys).toHaveBeenCalledOnce();
    vi.restoreAllMocks();
  });

  it('is checked once for changes of access in one turn, and again for a later one', async () => {
    const world = new SteppedHub();
    const [first, second, third] = [world.open(), world.open(), world.open()];
    world.hub.accessChanged();
    world.hub.accessChanged();
    expect(world.startCount).toBe(1);
    await world.settle();
    world.write();
    await world.settle();
    world.revoke(first);
    world.step(1);
    expect([first.seen, second.checkCount, third.checkCount]).toEqual([[2, 'PERMISSION_DENIED'], 3, 2]);
  });

  it('is told its progress after ten quiet seconds, if it can take that', async () => {
    const world = new SteppedHub();
    const clients = [world.open(), world.open({}, blocked()), world.open({ from: 3 })];
    await world.advance(PROGRESS_INTERVAL_MS - 1);
    expect([clients[0]?.seen, world.clock.armedTimerCount]).toEqual([[], 1]);
    await world.advance(1);
    expect(clients.map(({ seen }) => seen)).toEqual([['progress'], [], []]);
    await world.advance(PROGRESS_INTERVAL_MS - 1);
    expect(clients[0]?.seen).toEqual(['progress']);
  });

  it('is told only the progress that is news, if its client asks for that', async () => {
    const world = new SteppedHub();
    const clients = [true, false].map((wantsOnlyNews) =>
      world.open({}, Object.assign(new Client(), { wantsOnlyNews })),
    );
    for (const name of [null, 'a', 'b', null]) {
      if (name !== null) world.write(name);
      await world.settle();
      await world.advance(PROGRESS_INTERVAL_MS);
    }
    expect(clients.map(({ seen }) => seen)).toEqual([
      [2, 'progress'],
      ['progress', 2, 'progress', 'progress', 'progress'],
    ]);
  });

  it.each([
    [[], false],
    [[null], true],
  ])('goes on from the history if more than 64 MiB queue behind a distribution: %j', async (more, isBehind) => {
    const world = new SteppedHub();
    const client = world.open();
    const full = Array.from({ length: 64 }, () => MIB - 64);
    world.write();
    announce(world, 2, [...full, 1]);
    expect(client.watch.behindSinceMs).toBeNull();
    world.step();
    announce(world, 3, [...full, ...more]);
    expect(client.watch.behindSinceMs !== null).toBe(isBehind);
  });
});

describe('a client that does not read', () => {
  it('gets no more than a burst, and the rest later', async () => {
    const world = new SteppedHub();
    const [stalling, reading] = [world.open(), world.open()];
    stalling.onMessage = () => (stalling.isWritable = false);
    // With its record, each takes 512 KiB.
    for (let count = 0; count < 18; count += 1) world.write('a', HALF_MIB - 129);
    await world.settle();
    expect([stalling.seen.length, reading.seen.length]).toEqual([17, 18]);
    const late = world.open({ from: 2 });
    const slices = vi.spyOn(world.log.machine, 'eventSteps');
    Object.assign(stalling, { isWritable: true, onMessage: () => undefined });
    await world.settle();
    expect([stalling.seen, late.seen]).toEqual([reading.seen, reading.seen]);
    expect(new Set(slices.mock.calls.map(([from]) => from)).size).toBe(10);
  });

  it.each(['write', 'write beside a live watch', 'jump'])(
    'loses its watch when a %s leaves it too far behind',
    async (how) => {
      const world = new SteppedHub();
      world.write();
      const client = world.open({ from: 2 }, blocked());
      if (how.endsWith('watch')) world.open();
      const revisionAgo = vi.spyOn(world.log.machine, 'revisionAgo').mockReturnValue(1);
      await world.settle();
      expect(client.seen).toEqual([]);
      revisionAgo.mockReturnValue(2);
      if (how === 'jump') world.jump(() => undefined);
      else world.write();
      await world.settle();
      expect(client.messages.at(-1)?.content).toMatchObject({
        error: { code: 'OVERLOADED', details: { resumeFromRevision: 2 } },
      });
    },
  );

  it('loses its watch after 15 s, unless it reads again', async () => {
    const world = new SteppedHub();
    await world.advance(500);
    world.write();
    const [stalled, reading] = [world.open({ from: 2 }, blocked()), world.open({ from: 2 }, blocked())];
    await world.advance(MAX_BEHIND_MS);
    expect(stalled.seen).toEqual([]);
    reading.isWritable = true;
    await world.advance(1_000);
    expect([stalled.seen, reading.watch.isOver]).toEqual([['OVERLOADED'], false]);
  });
});

describe('a large message', () => {
  it.each([null, 2])('waits until there is room, and then leaves no gap, from %s', async (from) => {
    const world = new SteppedHub();
    const hoarder = world.open({}, Object.assign(new Client(), { copiedBytes: MAX_LARGE_SEND_BYTES }));
    let clients = from === null ? [world.open(), world.open()] : [];
    world.write('a', LARGE_MESSAGE_BYTES);
    await world.settle();
    if (from !== null) clients = [world.open({ from }), world.open({ from })];
    await world.settle();
    const small = world.open({ range: prefixRange('b'), from: 2 });
    await world.settle();
    const read = vi.spyOn(world.log.machine, 'eventSteps');
    world.write('b');
    await world.settle();
    const { startCount } = world;
    await world.advance(100);
    expect([clients[0]?.seen, small.seen, world.startCount]).toEqual([[], [3], startCount]);
    hoarder.copiedBytes = 0;
    await world.advance(20);
    expect([...clients.map(({ seen }) => seen), read.mock.calls.map(([first]) => first)]).toEqual([
      [2],
      [2],
      [from === null ? 2 : 3],
    ]);
  });

  it('counts against the room for a while after its watch was closed', async () => {
    const world = new SteppedHub();
    const client = world.open({}, Object.assign(new Client(), { copiedBytes: MIB }));
    world.write('a', LARGE_MESSAGE_BYTES);
    await world.settle();
    world.hub.remove(client.watch);
    const timerCounts: number[] = [];
    for (const ms of [MAX_HOLD_MS - 1, 1])
      timerCounts.push(await world.advance(ms).then(() => world.clock.armedTimerCount));
    expect(timerCounts).toEqual([1, 0]);
  });

  it('is prepared first, and ends a watch only above its limit', async () => {
    const world = new SteppedHub();
    const clients = [0, 1].map((less) =>
      world.open({}, Object.assign(new Client(), { maxMessageBytes: HALF_MIB - less })),
    );
    const prepare = clients.map((client) => vi.spyOn(client, 'prepare'));
    world.write();
    await world.settle();
    world.write('a', HALF_MIB - 129);
    await world.settle();
    expect([clients.map(({ seen }) => seen), prepare.map(({ mock }) => mock.calls.length)]).toEqual([
      [
        [2, 3],
        [2, 'TOO_LARGE'],
      ],
      [1, 0],
    ]);
  });

  it('reaches a sink that prepares nothing', async () => {
    const world = new SteppedHub();
    const client = world.open({}, Object.assign(new Client(), { prepare: undefined }));
    world.write('a', HALF_MIB);
    await world.settle();
    expect(client.seen).toEqual([2]);
  });

  it('does not reach a watch that is revoked while it is prepared', async () => {
    const world = new SteppedHub();
    const client = world.open();
    const prepare = vi.spyOn(client, 'prepare');
    world.write('a', LARGE_MESSAGE_BYTES);
    await world.settle(() => prepare.mock.calls.length > 0);
    world.revoke(client);
    await world.settle();
    expect(client.seen).toEqual(['PERMISSION_DENIED']);
  });
});

describe('the history', () => {
  it('is read once for watches that go on from the same place, and is not kept afterwards', async () => {
    const world = new SteppedHub();
    for (let count = 0; count < 3; count += 1) world.write();
    const read = vi.spyOn(world.log.machine, 'eventSteps');
    const [first, , second] = [2, 3, 2].map((from) => world.open({ from }));
    world.open({ from: 2, range: prefixRange('b') });
    await world.settle();
    expect([read.mock.calls.map(([from]) => from), first?.messages[1] === second?.messages[1]]).toEqual([[2, 3], true]);
    for (let count = 0; count < 2; count += 1) {
      world.open({ from: 3 });
      await world.settle();
    }
    expect(read).toHaveBeenCalledTimes(4);
  });

  it('is read in slices of 1 MiB, or of one larger revision', async () => {
    const world = new SteppedHub();
    for (const byteCount of [HALF_MIB, HALF_MIB, HALF_MIB, 100]) world.write('a', byteCount);
    for (const name of ['b1', 'b2', 'b3']) world.write(name, HALF_MIB);
    world.log.apply([{ type: 'delete', range: prefixRange('b'), expectedModRevision: null, wantPrevious: false }]);
    world.log.save();
    const [plain, withPrevious] = [world.open({ from: 2 }), new Client()];
    await world.settle();
    const lookups = world.log.lookups.splice(0);
    world.open({ from: 4, withPrevious: true }, withPrevious);
    await world.settle();
    expect([plain.seen, lookups, withPrevious.seen, world.log.lookups]).toEqual([
      [2, 3, 4, 5],
      [2, 1],
      [4, 5],
      [2, 1],
    ]);
    const deletion = world.open({ from: 9, range: prefixRange('b'), withPrevious: true });
    await world.settle();
    expect(deletion.seen).toEqual([9, 9, 9]);
  });

  it.each(['compacted', 'delivered'])(
    'leaves nothing of a watch that is closed just as its slice is %s',
    async (outcome) => {
      const world = new SteppedHub();
      world.write();
      const client = world.open({ from: 2 });
      const close = (): void => world.hub.remove(client.watch);
      if (outcome === 'delivered') client.onMessage = close;
      else
        vi.spyOn(world.log.machine, 'eventSteps').mockImplementation(function* () {
          yield;
          close();
          return { type: 'refused', code: 'COMPACTED', revision: 2 } as never;
        });
      await world.settle();
      const { startCount } = world;
      world.write();
      expect([client.seen, world.startCount]).toEqual([outcome === 'delivered' ? [2] : [], startCount]);
    },
  );

  it('whose read meets a bug leaves that uncaught, so that the node stops', async () => {
    const world = new SteppedHub();
    for (let count = 0; count < 2; count += 1) world.write();
    world.log.save();
    const bug = new TypeError('a bug');
    vi.spyOn(PastValues.prototype, 'with').mockRejectedValueOnce(bug);
    const reads = vi.spyOn(world.hub as unknown as { readAndGive(): Promise<void> }, 'readAndGive');
    const client = world.open({ from: 2 });
    await world.settle(() => reads.mock.calls.length > 0);
    await expect(reads.mock.results[0]?.value).rejects.toBe(bug);
    expect(client.seen).toEqual([]);
  });

  it('that cannot be read ends only the watches that are still open', async () => {
    const world = new SteppedHub();
    for (let count = 0; count < 2; count += 1) world.write();
    world.log.save();
    let fail = (_error: unknown): void => undefined;
    world.log.gate = new Promise((_, reject) => (fail = reject));
    const [closed, ...others] = Array.from({ length: MAX_READING_WATCHES + 2 }, () => world.open({ from: 2 }));
    await world.settle();
    world.hub.remove((closed as Client).watch);
    fail(new LogStoreError('unavailable', 'away'));
    await world.settle();
    expect([closed?.seen, new Set(others.map(({ seen }) => seen.join()))]).toEqual([[], new Set(['UNAVAILABLE'])]);
  });
});
