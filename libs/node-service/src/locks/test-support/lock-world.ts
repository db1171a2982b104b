import type { AcquireRequest, AcquireResult, ErrorBody } from '@latchkey/contracts';
import { atOnce } from '@latchkey/scheduler';
import { leaseId, type Command, type LeaseId, type Need } from '@latchkey/state-machine';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { LocalLog } from '../../leases/lessor/test-support/local-log.js';
import { commandOf } from '../../requests/handlers.js';
import { Acquisition } from '../acquisition.js';
import { LockView } from '../lock-view.js';
import { QueueTimes } from '../queue-times.js';
import { Waiters } from '../waiters.js';

export const HOLDER = leaseId('0000000000000001');
export const WAITER = leaseId('0000000000000002');
export const NAME = 'orders/42';
export const WAIT_MS = 500;

type Answer = { readonly granted: AcquireResult } | { readonly failed: ErrorBody };

export function world() {
  const clock = new VirtualClock();
  const log = new LocalLog();
  const waiters = new Waiters();
  const times = new QueueTimes();
  const view = new LockView(log.machine, times, clock);
  let isAway = false;
  log.onApply((result, proposedAtMs) => {
    if (isAway) return;
    times.applied(result, proposedAtMs);
    waiters.applied(result);
  });
  /** The state jumps to what `happening` makes of it: nobody here hears of the entries. */
  const jump = (happening: () => void) => {
    isAway = true;
    happening();
    isAway = false;
    times.replaced(log.machine);
    atOnce(waiters.recheckAll());
  };
  for (const id of [HOLDER, WAITER]) log.apply([{ type: 'leaseGrant', leaseId: id, ttlMs: 60_000 }]);
  const parts = {
    clock,
    reader: log.machine,
    waiters,
    view,
    propose: (commands: readonly Command[]) => log.propose(commands),
    remainingMs: (): number | Promise<number> => 777,
  };
  /** The rights of every caller. */
  const rights = { denial: null as ErrorBody | null, may: (_need: Need): boolean => true };
  /** Its command is still on its way. */
  const begin = (lease: LeaseId, waitMs?: number, options: Partial<AcquireRequest> = {}) => {
    const answers: Answer[] = [];
    const request = {
      op: 'acquire',
      space: 'locks',
      name: NAME,
      lease,
      owner: { job: lease },
      ...(waitMs === undefined ? {} : { waitMs }),
      ...options,
    } as const;
    const acquisition = new Acquisition(parts, request, {
      denial: () => rights.denial,
      may: (need) => rights.may(need),
      propose: (commands) => parts.propose(commands),
      granted: (granted) => answers.push({ granted }),
      failed: (failed) => answers.push({ failed }),
    });
    const command = commandOf(request, () => lease);
    return { acquisition, answers, command, enter: () => log.apply([command]).outcomes };
  };
  /** @param meanwhile happens after the lease has its place, and before the request hears of it */
  const acquire = (lease: LeaseId, waitMs?: number, meanwhile?: () => void) => {
    const { acquisition, answers, enter } = begin(lease, waitMs);
    const [outcome] = enter();
    meanwhile?.();
    if (outcome !== undefined) acquisition.entered(outcome);
    return { acquisition, answers };
  };
  /** Like `acquire`, for any kind of lock. */
  const ask = (lease: LeaseId, options: Partial<AcquireRequest> = {}) => {
    const begun = begin(lease, undefined, options);
    for (const outcome of begun.enter()) begun.acquisition.entered(outcome);
    return begun;
  };
  const release = (lease: LeaseId) =>
    log.apply([{ type: 'queueLeave', space: 'locks', name: NAME, leaseId: lease, onlyIfWaiting: false }]);
  /** As a request does that was given up: perhaps by way of another node, and long ago. */
  const leave = (lease: LeaseId) =>
    log.apply([{ type: 'queueLeave', space: 'locks', name: NAME, leaseId: lease, onlyIfWaiting: true }]);
  return { clock, log, waiters, view, parts, rights, begin, acquire, ask, release, leave, jump };
}

export const codeOf = (answers: readonly Answer[]) =>
  answers.map((answer) => ('failed' in answer ? answer.failed.code : 'granted'));
