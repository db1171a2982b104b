import { ReplicaError } from '@latchkey/replica';
import { leaseId, type Command, type QueueEntryId } from '@latchkey/state-machine';
import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { NO_LEADER, OUTCOME_UNKNOWN } from '../leases/lessor/test-support/local-log.js';
import { leaveQueue } from './leave-queue.js';

const LEASE = leaseId('00000000000000a1');
const ENTRY: QueueEntryId = { space: 'locks', name: 'jobs', leaseId: LEASE, caller: 'c1' };
const LEFT = { type: 'queueLeft', left: true };

type World = { createdAt: number | null; hasLease: boolean; waiterCount: number; error: Error | null };

/** Starts to leave while the log has no leader. The test changes `world` between the attempts. */
function leaving(start: Partial<World> = {}, entry = ENTRY) {
  const world: World = { createdAt: 5, hasLease: true, waiterCount: 0, error: NO_LEADER, ...start };
  const clock = new VirtualClock();
  const reader = {
    lease: (id: string) => (id === LEASE && world.hasLease ? {} : null),
    queueEntry: (...id: unknown[]) => {
      expect(id).toEqual([entry.space, entry.name, entry.leaseId, entry.caller]);
      return world.createdAt === null ? null : { record: { createRevision: world.createdAt } };
    },
  };
  const waiters = { countAt: (id: QueueEntryId) => (id === entry ? world.waiterCount : 0) };
  const proposed: Command[] = [];
  const propose = async (commands: readonly Command[]) => {
    proposed.push(...commands);
    if (world.error !== null) throw world.error;
    return { outcomes: [LEFT] };
  };
  const onFailed = vi.fn<() => void>();
  const result = leaveQueue(Object({ clock, reader, waiters, propose }), entry, onFailed);
  return { world, clock, proposed, onFailed, result };
}

describe('leaving a queue', () => {
  it.each([
    ['c1', { type: 'lockLeave', caller: 'c1' }],
    [undefined, { type: 'queueLeave', space: 'locks' }],
  ])('never gives up a lock that was granted first (caller %s)', async (caller, command) => {
    const { clock, proposed, onFailed, result } = leaving({ error: null }, { ...ENTRY, caller });
    expect(await result).toBe(LEFT);
    expect(proposed).toEqual([{ ...command, name: 'jobs', leaseId: LEASE, onlyIfWaiting: true }]);
    expect([onFailed.mock.calls.length, clock.armedTimerCount]).toEqual([0, 0]);
  });

  it.each([NO_LEADER, OUTCOME_UNKNOWN])(
    'is repeated each second after $code, until it has an outcome',
    async (error) => {
      const { world, clock, proposed, onFailed, result } = leaving({ error });
      await clock.advance(0);
      expect(onFailed).toHaveBeenCalledOnce();
      await clock.advance(2_999);
      expect([proposed.length, onFailed.mock.calls.length]).toEqual([3, 3]);
      world.error = null;
      await clock.advance(10_000);
      expect([await result, onFailed.mock.calls.length]).toEqual([LEFT, 3]);
      expect(proposed).toEqual(Array(4).fill(proposed[0]));
    },
  );

  describe.each([0, 1_000, 1_999])('%i ms into an outage', (elapsedMs) => {
    it.each<[string, Partial<World>]>([
      ['the lease ends', { hasLease: false }],
      ['a request waits on the entry again', { waiterCount: 1 }],
      ['the lease has a newer entry', { createdAt: 9 }],
      ['the entry is gone', { createdAt: null }],
    ])('sends no more if %s', async (_, change) => {
      const { world, clock, proposed, result } = leaving();
      await clock.advance(elapsedMs);
      const count = proposed.length;
      Object.assign(world, change, { error: null });
      await clock.advance(10_000);
      expect([await result, proposed.length]).toEqual([null, count]);
    });
  });

  it('spares an entry that replaces its own while the first attempt is on its way', async () => {
    const { world, clock, proposed, result } = leaving();
    world.createdAt = 9;
    await clock.advance(10_000);
    expect([await result, proposed.length]).toEqual([null, 1]);
  });

  it.each([
    [7, LEFT],
    [9, null],
  ])('removes an entry that appears late, but not its successor (%i)', async (createdAt, outcome) => {
    const { world, clock, result } = leaving({ createdAt: null });
    await clock.advance(2_000);
    world.createdAt = 7;
    await clock.advance(2_000);
    Object.assign(world, { createdAt, error: null });
    await clock.advance(1_000);
    expect(await result).toBe(outcome);
  });

  it('ends after five minutes without a leader', async () => {
    const { clock, proposed, result } = leaving();
    await clock.advance(600_000);
    expect([proposed.length, clock.armedTimerCount]).toEqual([300, 0]);
    expect(await result).toBeNull();
  });

  it('reports the failure and leaves no timer when the node shuts down', async () => {
    const { clock, onFailed, result } = leaving({ error: new ReplicaError('SHUTTING_DOWN', 'safe', 'stopping') });
    await clock.advance(0);
    expect([onFailed.mock.calls.length, clock.armedTimerCount]).toEqual([1, 0]);
    expect(await result).toBeNull();
  });

  it('does not take a defect for an outage', async () => {
    const error = new TypeError('a defect');
    const { clock, onFailed, result } = leaving({ error });
    const thrown = result.catch((reason: unknown) => reason);
    await clock.advance(0);
    expect(onFailed).not.toHaveBeenCalled();
    expect(await thrown).toBe(error);
  });
});
