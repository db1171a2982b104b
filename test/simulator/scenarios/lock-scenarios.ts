import type { AcquireResult, WireLock, WireQueueSpace } from '@latchkey/contracts';
import { canonical, isRefusal, type ScenarioRun } from './scenario-run.js';

type Queue = { readonly space: WireQueueSpace; readonly name: string };
type Entry = { readonly lease: string | null; readonly fencingToken: number };

/** A second lease waits behind a holder; the wait ends with a release, a forced release or a cancellation. */
export async function contend(run: ScenarioRun): Promise<void> {
  const { random, wire } = run;
  const queue: Queue = { space: random.pick(['locks', 'elections'] as const), name: `${run.name}.` };
  const [holder, waiter] = [await run.lease(), await run.lease()];
  checkGrant(run, queue, holder, await run.call({ op: 'acquire', ...queue, lease: holder }));
  const acquire = { op: 'acquire', ...queue, lease: waiter } as const;
  const early = await run.attempt({ ...acquire, waitMs: 0 }, 'LOCK_HELD');
  if (early !== null) return checkGrant(run, queue, waiter, early);
  const waiting = wire.send(acquire);
  // Without this delay a cancellation finds the acquire still in flight.
  if (random.chance(0.7)) await inspect(run, queue);
  const ending = random.pick(['cancel', 'release', 'forceRelease'] as const);
  if (ending === 'cancel') await run.call({ op: 'cancel', request: waiting.id });
  else if (ending === 'release') await release(run, queue, holder);
  else if ((await forceRelease(run, queue)) === waiter) return;
  const response = await waiting.response;
  if (ending === 'cancel' && isRefusal(response, 'CANCELLED')) {
    run.check(
      entriesOf(run, queue).every(({ lease }) => lease !== waiter),
      'a cancelled wait left its queue entry',
    );
  } else checkGrant(run, queue, waiter, run.resultOf(acquire, response));
  for (const id of [holder, waiter]) await run.call({ op: 'leaseRevoke', id });
}

/** A grant and an acquire that are repeated under idempotency keys yield one lease and one fencing token. */
export async function repeatAcquire(run: ScenarioRun): Promise<void> {
  const queue: Queue = { space: 'locks', name: run.name };
  const leases = await run.repeat({ op: 'leaseGrant', ttlMs: run.world.plan.leaseTtlMs }, `${run.name}-grant`);
  const lease = leases[0]?.id ?? '';
  for (const { id } of leases) run.checkEqual('lease of a repeated grant', id, lease);
  const grants = await run.repeat({ op: 'acquire', ...queue, lease, waitMs: 0 }, `${run.name}-acquire`);
  for (const grant of grants) checkGrant(run, queue, lease, grant);
  run.checkEqual('fencing tokens', new Set(grants.map(({ fencingToken }) => fencingToken)).size, 1);
  await run.call({ op: 'leaseRevoke', id: lease });
}

async function release(run: ScenarioRun, queue: Queue, lease: string): Promise<void> {
  const result = await run.attempt({ op: 'release', ...queue, lease }, 'LOCK_NOT_HELD');
  if (result === null) return run.check(!run.state.leases.has(lease), 'the holder could not release its lock');
  const others = entriesOf(run, queue, result.revision - 1).filter((entry) => entry.lease !== lease);
  run.checkEqual('queue after a release', entriesOf(run, queue, result.revision), others);
}

/** Returns the lease that lost the lock. */
async function forceRelease(run: ScenarioRun, queue: Queue): Promise<string | null> {
  const { revision, released } = await run.call({ op: 'forceRelease', ...queue });
  const [first, ...rest] = entriesOf(run, queue, released ? revision - 1 : revision);
  run.checkEqual('forced release', [released, entriesOf(run, queue, revision)], [first !== undefined, rest]);
  return first?.lease ?? null;
}

async function inspect(run: ScenarioRun, queue: Queue): Promise<void> {
  const beforeInspect = run.state.revision;
  checkView(run, queue, beforeInspect, [await run.call({ op: 'lockInspect', ...queue })]);
  const beforeList = run.state.revision;
  checkView(run, queue, beforeList, (await run.call({ op: 'lockList', space: queue.space, prefix: queue.name })).locks);
}

/** These responses carry no revision: they must match the queue at some revision during the call. */
function checkView(run: ScenarioRun, queue: Queue, from: number, locks: readonly WireLock[]): void {
  const brief = ({ lease, fencingToken }: Entry): Entry => ({ lease, fencingToken });
  const seen = canonical([
    locks.flatMap((lock) => lock.holders.map(brief)),
    locks.flatMap((lock) => lock.queue.map(brief)),
  ]);
  for (let at = from; at <= run.state.revision; at += 1) {
    const entries = entriesOf(run, queue, at);
    if (seen === canonical([entries.slice(0, 1), entries.slice(1)])) return;
  }
  run.check(false, `holders and waiters ${seen} match no revision since ${from}`);
}

function checkGrant(run: ScenarioRun, queue: Queue, lease: string, { revision, fencingToken }: AcquireResult): void {
  run.checkEqual('grant', { lease, fencingToken }, entriesOf(run, queue, revision)[0]);
}

/** The holder first. */
function entriesOf({ state }: ScenarioRun, { space, name }: Queue, at = state.revision): Entry[] {
  return state
    .range(`${space}/${name}/`, at)
    .map(({ lease, createRevision }) => ({ lease, fencingToken: createRevision }))
    .sort((one, other) => one.fencingToken - other.fencingToken);
}
