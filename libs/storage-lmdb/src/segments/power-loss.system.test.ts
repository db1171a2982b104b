import { isDeepStrictEqual } from 'node:util';
import { logIndex, nodeId, seededRandom, term, type HardState, type LogEntry } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import { describe, expect, it } from 'vitest';
import { emptyHead, type LogHead } from '../log/log-head.js';
import { SimulatedDisk } from '../test-support/simulated-disk.js';
import { SegmentLog } from './segment-log.js';

const FIRST_SEED = Number(process.env['PROPERTY_SEED'] ?? 1);
const SEEDS = Number(process.env['POWER_LOSS_SEEDS'] ?? 3);
const STEPS = 24;
const SIZES = { firstBytes: 2_048, maxBytes: 4_096 };

type Model = { hardState: HardState; base: number; entries: readonly LogEntry[] };

const seeded = (seed: number): (() => number) => seededRandom(seed, 'power loss');

const entryAt = (index: number, at: number, length: number): LogEntry => ({
  type: 'command',
  index: logIndex(index),
  term: term(at),
  data: new Uint8Array(length).fill(at + index),
});
/** What the store held before it had segments. */
const OLDER = [1, 2, 3].map((index) => entryAt(index, 1, 10));
const olderOf = ({ base, lastIndex }: LogHead) => OLDER.slice(base.index, Math.max(base.index, lastIndex));

/** One write, and the state that it leads to. */
function nextStep(model: Model, step: number, random: () => number) {
  const below = (count: number) => Math.floor(random() * count);
  const last = model.base + model.entries.length;
  const hardState = below(3) === 0 ? { currentTerm: term(step), votedFor: below(2) === 0 ? null : nodeId('n2') } : null;
  const next = { ...model, hardState: hardState ?? model.hardState };
  const kind = below(12);
  if (kind < 3) {
    const keepsTail = kind > 0 || below(2) === 0;
    const index = model.base + below(model.entries.length + (keepsTail ? 1 : 4));
    const base = { index: logIndex(index), term: term(1) };
    const cut = { base: index, entries: keepsTail ? model.entries.slice(index - model.base) : [] };
    const run = async (log: SegmentLog) => {
      await (kind > 0 ? log.compact(base) : log.install({ base, generation: 'g', hardState, keepsTail }));
      await log.removeUnused();
    };
    return { run, after: { ...(kind > 0 ? model : next), ...cut } };
  }
  const kept = kind === 3 ? model.base + below(model.entries.length + 1) : last;
  const entries = Array.from({ length: below(4) }, (_, at) =>
    entryAt(kept + 1 + at, step, below(below(6) === 0 ? 5_000 : 400)),
  );
  const batch = { hardState, truncateFrom: kind === 3 ? logIndex(kept + 1) : null, entries };
  const after = { ...next, entries: [...model.entries.slice(0, kept - model.base), ...entries] };
  return { run: (log: SegmentLog) => log.append(batch), after };
}

/** Runs a history with one fault, and returns the number of file operations. Every load must find all that was acknowledged. */
async function run(seed: number, isWriteSynchronous: boolean, fault: SimulatedDisk['fault']): Promise<number> {
  const random = seeded(seed);
  const head = { ...emptyHead(), lastIndex: OLDER.length };
  const disk = new SimulatedDisk(head, isWriteSynchronous, seeded(seed * 1_000 + (fault?.at ?? 0)));
  disk.fault = fault;
  let log = new SegmentLog(disk, disk.heads, SIZES);
  let model: Model = { hardState: head.hardState, base: 0, entries: OLDER };
  const restart = async (losesPower: boolean) => {
    disk.isDown = true;
    await log.release();
    if (losesPower) disk.losePower();
    disk.isDown = false;
    log = new SegmentLog(disk, disk.heads, SIZES);
  };
  const recover = async (error: unknown) => {
    if (!(error instanceof LogStoreError) || error.code === 'corrupt') throw error;
    if (disk.isDown) await restart(fault?.kind === 'powerLoss');
  };
  const load = async (...possible: Model[]): Promise<void> => {
    const read = await log.load(olderOf).catch(recover);
    if (read === undefined) return load(...possible);
    model = { hardState: read.hardState, base: disk.head.base.index, entries: read.entries };
    if (!possible.some((each) => isDeepStrictEqual(each, model)))
      expect(model, `seed ${seed}, ${JSON.stringify(fault)}`).toEqual(possible[0]);
    expect(read.lastIndex).toBe(model.base + model.entries.length);
  };
  await load(model);
  for (let step = 2; step < STEPS; step += 1) {
    const { run: write, after } = nextStep(model, step, random);
    const isWritten = await write(log).then(() => true, recover);
    if (isWritten === true) model = after;
    else await load(model, after);
    // What a load has returned must be durable too, so a failure is often followed by a power loss at once.
    const way = Math.floor(random() * (isWritten === true ? 16 : 2));
    if (way > 2) continue;
    if (way === 2) await log.seal().catch(recover);
    await restart(way === 0);
    await load(model);
  }
  await restart(true);
  await load(model);
  return disk.operationCount;
}

describe.each([true, false])('the segments, with synchronous writes: %s,', (isWriteSynchronous) => {
  it.each(['powerLoss', 'kill', 'error'] as const)(
    'lose nothing acknowledged after a %s at any file operation',
    async (kind) => {
      for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
        const operationCount = await run(seed, isWriteSynchronous, null);
        expect(operationCount).toBeGreaterThan(STEPS);
        for (let at = 1; at <= operationCount; at += 1) await run(seed, isWriteSynchronous, { at, kind });
      }
    },
  );
});

it('acknowledges no write that ended after another process had claimed the store', async () => {
  const disk = new SimulatedDisk(emptyHead(), true, seeded(1));
  let claimedAt = Infinity;
  const assertOwner = () => {
    if (disk.operationCount > claimedAt) throw new LogStoreError('fenced', 'claimed');
  };
  const log = new SegmentLog(disk, { ...disk.heads, assertOwner }, SIZES);
  const append = (index: number) =>
    log.append({ hardState: null, truncateFrom: null, entries: [entryAt(index, 1, 1)] });
  await log.load(() => []);
  await append(1);
  claimedAt = disk.operationCount;
  await expect(append(2)).rejects.toMatchObject({ code: 'fenced' });
});
