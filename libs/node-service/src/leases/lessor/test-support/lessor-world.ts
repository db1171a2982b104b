import { leaseId, type ApplyResult, type LeaseId } from '@latchkey/state-machine';
import { VirtualClock } from '../../../../../../test/support/virtual-clock.js';
import { Lessor } from '../lessor.js';
import { LocalLog, NO_LEADER } from './local-log.js';

export const LEASE = leaseId('0000000000000001');
export const TTL_MS = 1_000;

type World = {
  readonly clock: VirtualClock;
  readonly log: LocalLog;
  readonly lessor: Lessor;
  readonly quorum: { isReachable: boolean; confirmations: number; whileAsked?: () => void };
  readonly slow: { waiting: (() => void)[] | null };
  readonly grant: (id?: LeaseId, ttlMs?: number) => ApplyResult;
  readonly lives: (id?: LeaseId) => boolean;
};

/** A lessor in virtual time, on a log of one node. */
export function world(hasStandbys = false): World {
  const clock = new VirtualClock();
  const log = new LocalLog();
  const quorum: World['quorum'] = { isReachable: true, confirmations: 0 };
  /** Null: proposals are applied at once. */
  const slow: { waiting: (() => void)[] | null } = { waiting: null };
  const lessor = new Lessor({
    clock,
    hasStandbys,
    reader: log.machine,
    propose: async (commands) => {
      const { waiting } = slow;
      if (waiting !== null) await new Promise<void>((resolve) => waiting.push(resolve));
      return log.propose(commands);
    },
    confirmLeadership: async () => {
      quorum.confirmations += 1;
      quorum.whileAsked?.();
      if (!quorum.isReachable) throw NO_LEADER;
    },
  });
  log.onApply((result) => lessor.applied(result.leaseChanges));
  const grant = (id = LEASE, ttlMs = TTL_MS) => log.apply([{ type: 'leaseGrant', leaseId: id, ttlMs }]);
  const lives = (id = LEASE): boolean => log.machine.lease(id) !== null;
  return { clock, log, quorum, slow, lessor, grant, lives };
}
