import type { ReplicatedState } from '../apply/apply-context.js';
import { Unfinished } from '../apply/steps.js';
import { ADMIN_ONLY, leaseNeed } from '../auth/needs.js';
import { BASE_CLUSTER_VERSION, BEHAVIOURS } from '../migrations/behaviour-flags.js';
import type { CommandTable } from '../command-definition.js';
import type { CommandOf } from '../commands.js';
import {
  executeLeaseCheckpoint,
  executeLeaseExpire,
  executeLeaseGrant,
  executeLeaseRenew,
  executeLeaseRetime,
  executeLeaseRevoke,
} from './lease-changes.js';

export const workOfEnd = (
  { leaseId }: CommandOf<'leaseRevoke' | 'leaseExpire' | 'timedEnd'>,
  { leases, sessions, readers, rollouts }: ReplicatedState,
): number => {
  const readerCount = readers.countOf(leaseId);
  // Replacing a canary that leaves scans all participants of the roll-out.
  const fleetWork = readerCount === 0 ? 0 : readerCount + rollouts.partCount;
  return 1 + leases.keyCount(leaseId) + sessions.outcomeCount(leaseId) + fleetWork;
};

export const LEASE_COMMANDS: CommandTable<
  'leaseGrant' | 'leaseRevoke' | 'leaseExpire' | 'leaseCheckpoint' | 'leaseRenew' | 'leaseRetime'
> = {
  leaseGrant: {
    tag: 4,
    since: BASE_CLUSTER_VERSION,
    needs: ({ leaseId }) => [leaseNeed(leaseId)],
    audit: null,
    encode: (sink, { leaseId, ttlMs }) => {
      sink.leaseId(leaseId);
      sink.varint(ttlMs);
    },
    decode: (source) => ({ type: 'leaseGrant', leaseId: source.leaseId(), ttlMs: source.varint() }),
    execute: executeLeaseGrant,
    work: () => 1,
  },
  leaseRevoke: {
    tag: 5,
    since: BASE_CLUSTER_VERSION,
    needs: ({ leaseId }) => [leaseNeed(leaseId)],
    audit: null,
    encode: (sink, { leaseId }) => sink.leaseId(leaseId),
    decode: (source) => ({ type: 'leaseRevoke', leaseId: source.leaseId() }),
    execute: (context, command) => new Unfinished(executeLeaseRevoke(context, command)),
    work: workOfEnd,
  },
  leaseExpire: {
    tag: 6,
    since: BASE_CLUSTER_VERSION,
    needs: () => ADMIN_ONLY,
    audit: null,
    encode: (sink, { leaseId, lessorTerm }) => {
      sink.leaseId(leaseId);
      sink.varint(lessorTerm);
    },
    decode: (source) => ({ type: 'leaseExpire', leaseId: source.leaseId(), lessorTerm: source.varint() }),
    execute: (context, command) => new Unfinished(executeLeaseExpire(context, command)),
    work: workOfEnd,
    isHousekeeping: () => true,
  },
  leaseCheckpoint: {
    tag: 7,
    since: BASE_CLUSTER_VERSION,
    needs: () => ADMIN_ONLY,
    audit: null,
    encode: (sink, { leaseId, remainingTtlMs, lessorTerm }) => {
      sink.leaseId(leaseId);
      sink.varint(remainingTtlMs);
      sink.varint(lessorTerm);
    },
    decode: (source) => ({
      type: 'leaseCheckpoint',
      leaseId: source.leaseId(),
      remainingTtlMs: source.varint(),
      lessorTerm: source.varint(),
    }),
    execute: executeLeaseCheckpoint,
    work: () => 1,
    isHousekeeping: () => true,
  },
  leaseRetime: {
    tag: 36,
    since: BEHAVIOURS.timedLocks,
    needs: ({ leaseId }) => [leaseNeed(leaseId)],
    audit: null,
    encode: (sink, { leaseId, ttlMs, unchangedSince }) => {
      sink.leaseId(leaseId);
      sink.varint(ttlMs ?? 0);
      sink.varint(unchangedSince ?? 0);
    },
    decode: (source) => ({
      type: 'leaseRetime',
      leaseId: source.leaseId(),
      ttlMs: source.varint() || null,
      unchangedSince: source.varint() || null,
    }),
    execute: executeLeaseRetime,
    work: () => 1,
  },
  leaseRenew: {
    tag: 8,
    since: BASE_CLUSTER_VERSION,
    needs: () => ADMIN_ONLY,
    audit: null,
    encode: (sink, { leaseId }) => sink.leaseId(leaseId),
    decode: (source) => ({ type: 'leaseRenew', leaseId: source.leaseId() }),
    execute: executeLeaseRenew,
    work: () => 1,
    isHousekeeping: () => true,
  },
};
