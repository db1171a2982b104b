import { UNIQUE_VALUES_PREFIX } from '../invariants/effect-once.js';
import type { ScenarioRun } from './scenario-run.js';

const MAX_REVISIONS_BACK = 200;

/** A key that the data clients write. */
const busyKey = ({ random, world }: ScenarioRun): string =>
  `${UNIQUE_VALUES_PREFIX}${random.integer(1, world.plan.keyCount)}`;

const pastRevision = ({ random, state }: ScenarioRun): number =>
  Math.max(1, state.revision - random.integer(0, MAX_REVISIONS_BACK));

/** A range is a consistent snapshot; a linearizable one includes everything committed before the call. */
export async function readRange(run: ScenarioRun): Promise<void> {
  const { state, random } = run;
  const consistency = random.pick(['linearizable', 'serializable'] as const);
  const [limit, committed] = [random.integer(1, 10), state.revision];
  const result = await run.call({ op: 'range', range: { prefix: UNIQUE_VALUES_PREFIX }, limit, consistency });
  const { revision } = result;
  run.check(consistency === 'serializable' || revision >= committed, `read at ${revision} after ${committed}`);
  const all = state.range(UNIQUE_VALUES_PREFIX, revision);
  run.checkEqual('range', result, {
    revision,
    records: all.slice(0, limit),
    count: all.length,
    more: all.length > limit,
  });
}

/** An old revision reads as it was written, from memory or from disk, until it is compacted. */
export async function readPast(run: ScenarioRun): Promise<void> {
  const { state } = run;
  const [key, revision] = [busyKey(run), pastRevision(run)];
  const one = await run.attempt({ op: 'get', key, revision }, 'COMPACTED');
  if (one !== null) run.checkEqual(`${key} at ${revision}`, one.record, state.get(key, revision));
  const all = await run.attempt({ op: 'range', range: { prefix: UNIQUE_VALUES_PREFIX }, revision }, 'COMPACTED');
  if (all !== null) run.checkEqual(`range at ${revision}`, all.records, state.range(UNIQUE_VALUES_PREFIX, revision));
  if (one === null || all === null)
    run.check(revision < state.compactRevision, `revision ${revision} was refused but is not compacted`);
}

/** A key's history has no gaps and lacks only compacted versions. */
export async function readHistory(run: ScenarioRun): Promise<void> {
  const { state } = run;
  const [key, committed] = [busyKey(run), state.revision];
  let page = await run.call({ op: 'history', key });
  const { revision } = page;
  let { versions } = page;
  while (page.more && page.versions[0] !== undefined) {
    page = await run.call({ op: 'history', key, beforeRevision: page.versions[0].revision });
    versions = [...page.versions, ...versions];
  }
  run.check(revision >= committed, `read at ${revision} after ${committed}`);
  const from = Math.min(versions[0]?.revision ?? Infinity, state.compactRevision + 1);
  const expected = state.history(key).filter((version) => version.revision >= from && version.revision <= revision);
  run.checkEqual(`history of ${key}`, versions, expected);
}

/** Revisions before a compaction are refused. Runs only with the `compaction` fault. */
export async function compact(run: ScenarioRun): Promise<void> {
  const revision = pastRevision(run);
  if (run.world.plan.faults.compaction === undefined || revision === 1) return;
  const result = await run.attempt({ op: 'compact', revision }, 'COMPACTED');
  if (result !== null) run.checkEqual('compactRevision', result.compactRevision, revision);
  const old = await run.attempt({ op: 'get', key: busyKey(run), revision: revision - 1 }, 'COMPACTED');
  run.check(old === null, `revision ${revision - 1} is readable after a compaction at ${revision}`);
}

/** A node reports no more than is committed, and no less than it has served. */
export async function readStatus(run: ScenarioRun): Promise<void> {
  const served = await run.call({ op: 'get', key: busyKey(run) });
  const { nodeId, revision, appliedIndex } = await run.call({ op: 'status' });
  run.checkEqual('nodeId', nodeId, run.wire.nodeId);
  run.check(revision >= served.revision, `status has revision ${revision} after a read at ${served.revision}`);
  run.check(appliedIndex <= run.world.committed.committedIndex, `status has uncommitted index ${appliedIndex}`);
}
