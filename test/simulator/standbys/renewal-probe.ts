import { WireError } from '@latchkey/node-service';
import { commandOfEnvelope, proposedAtMsOfEnvelope } from '@latchkey/replica';
import { StateMachine, type LeaseId } from '@latchkey/state-machine';
import type { MemoryDisk } from '@latchkey/storage-memory';
import type { Incarnation } from '../node/incarnation.js';
import { contentsOf } from './simulated-preview.js';
import { POLL_MS, type StandbyWorld } from './standby-world.js';

const LONG_TTL_MS = 7_200_000;

/**
 * The invariant `earlyRenewal`. While a node loads, this asks it to renew and extend every lease that its store mentions, also
 * those that no client would still renew, and compares the responses with a full replay.
 */
export async function probeRenewals({ world, note }: StandbyWorld, node: Incarnation): Promise<void> {
  const { process, access, service } = node;
  const { machine, mentioned } = replay(access.disk.image.memory);
  const probe = async (id: LeaseId, ask: () => Promise<{ readonly ttlMs: number } | null>): Promise<void> => {
    const wasFenced = access.isFenced;
    const renewed = await ask().catch((error: unknown) => {
      if (!(error instanceof WireError)) throw error;
      return null;
    });
    if (renewed === null) return;
    const broken = (how: string): void =>
      world.violate({ invariant: 'earlyRenewal', message: `lease ${id} was renewed ${how}` });
    const lease = machine.lease(id);
    if (wasFenced) broken('by a process without the claim');
    else if (lease === null) broken('although the log has ended it');
    else if ((lease.remainingTtlMs ?? lease.ttlMs) < renewed.ttlMs) broken('for longer than the next leader counts');
  };
  const probeBoth = (id: LeaseId): void => {
    void probe(id, () => service.early.renew({ id }, () => true));
    void probe(id, () => service.early.extend({ id, ttlMs: LONG_TTL_MS, unchangedSince: 1 }, () => true));
  };
  note('standby renews early');
  for (; process.isAlive && service.early.loading !== null; await world.sleep(POLL_MS))
    if (!process.paused) process.run(() => mentioned.forEach(probeBoth));
}

function replay(disk: MemoryDisk): { readonly machine: StateMachine; readonly mentioned: ReadonlySet<LeaseId> } {
  const { rows, tail } = contentsOf(disk);
  const machine = new StateMachine();
  if (disk.checkpoint !== null) {
    const restore = machine.beginRestore();
    restore.add(rows);
    restore.finish(disk.checkpoint.meta);
  }
  const mentioned = new Set([...machine.leases()].map(({ leaseId }) => leaseId));
  for (const entry of tail) {
    if (entry.type === 'command') {
      const command = {
        ...entry,
        command: commandOfEnvelope(entry.data),
        proposedAtMs: proposedAtMsOfEnvelope(entry.data),
      };
      for (const { leaseId } of machine.apply(command).leaseChanges) mentioned.add(leaseId);
    } else machine.advance(entry.index, entry.term);
  }
  return { machine, mentioned };
}
