import type { LockKindFields } from '@latchkey/contracts';
import { Interrupted, isRefusal, type ScenarioRun } from './scenario-run.js';

const CALLERS = 4;
const MEAN_HOLD_MS = 20;
const WAIT_MS = 150;
const LOCK_DELAY_MS = 300;

/**
 * Callers of two leases contend with every kind of lock. Some never release, so that delays occur. `LockKinds` checks
 * the grants.
 */
export async function mixLockKinds(run: ScenarioRun): Promise<void> {
  const { random } = run;
  const leases = [await run.lease(), await run.lease()];
  const calls: Promise<void>[] = [];
  for (let index = 0; index < CALLERS; index += 1) {
    const [first = '', second = ''] = random.shuffled([`${run.name}-a`, `${run.name}-b`, `${run.name}-c`]);
    const caller = `c${index}`;
    calls.push(
      holdBriefly(run, `${run.name}-rw`, random.pick(leases), {
        caller,
        mode: random.pick(['shared', 'shared', 'exclusive'] as const),
      }),
      holdBriefly(run, `${run.name}-pool`, random.pick(leases), {
        caller,
        mode: 'semaphore',
        permits: 3,
        weight: random.pick([1, 2]),
      }),
      holdBriefly(run, first, random.pick(leases), { caller, otherNames: [second] }),
    );
  }
  for (const call of await Promise.allSettled(calls))
    if (call.status === 'rejected' && !(call.reason instanceof Interrupted)) throw call.reason;
}

/** A forced release is pushed to the holder's connection and recorded in the history. */
export async function evictHolder(run: ScenarioRun): Promise<void> {
  const lock = { space: 'locks', name: run.name } as const;
  const lease = await run.lease();
  const grant = await run.call({ op: 'acquire', ...lock, lease, mode: 'shared' });
  const { fencingTokens } = await run.call({ op: 'watchEvictions', lease });
  if (!(await run.call({ op: 'forceRelease', ...lock })).released) return;
  run.checkEqual('entries of the lease', fencingTokens, [grant.fencingToken]);
  const { holds } = await run.call({ op: 'lockHistory', name: run.name });
  run.checkEqual(
    'history',
    holds.map(({ fencingToken, endReason }) => [fencingToken, endReason]),
    [[grant.fencingToken, 'forced']],
  );
  const message = run.wire.watchMessages[0]?.[1];
  // A snapshot ends the watch instead.
  if (message?.type === 'ended') return;
  run.checkEqual(
    'pushed evictions',
    message?.type === 'events' && message.events.map(({ previous }) => previous?.createRevision),
    [grant.fencingToken],
  );
}

async function holdBriefly(
  run: ScenarioRun,
  name: string,
  lease: string,
  kind: LockKindFields & { readonly caller: string },
): Promise<void> {
  const { random, state, world } = run;
  const place = { space: 'locks', name, lease, caller: kind.caller } as const;
  const request = {
    op: 'acquire',
    ...place,
    ...kind,
    waitMs: WAIT_MS,
    lockDelayMs: random.pick([0, LOCK_DELAY_MS]),
  } as const;
  const keys = [name, ...(kind.otherNames ?? [])].map((each) => `locks/${each}/${lease}.${kind.caller}`);
  const response = await run.wire.send(request).response;
  if (isRefusal(response, 'LOCK_WAIT_TIMEOUT'))
    return run.check(
      keys.every((key) => state.get(key) === null),
      'a wait that timed out left a queue entry',
    );
  const { revision, fencingToken } = run.resultOf(request, response);
  for (const key of keys) run.checkEqual(`token of ${key}`, fencingToken, state.get(key, revision)?.createRevision);
  if (random.chance(0.25)) return;
  await world.sleep(random.exponential(MEAN_HOLD_MS));
  const released = await run.attempt({ op: 'release', ...place }, 'LOCK_NOT_HELD');
  run.check(released !== null || !state.leases.has(lease), 'the holder could not release its lock');
}
