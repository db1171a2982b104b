import type {
  AcquireResult,
  LeaseResult,
  LockHold,
  ResultOf,
  WireHolder,
  WireLock,
  WireQueueEntry,
  WireWaiter,
} from '@latchkey/contracts';
import type { JsonValueFields } from './shared.schemas.js';

type Candidate = Pick<WireQueueEntry, 'lease' | 'instance' | 'fencingToken'> & JsonValueFields;
type Election = {
  readonly name: string;
  readonly leader: (Candidate & Pick<WireHolder, 'sinceMs'>) | null;
  readonly candidates: readonly (Candidate & Pick<WireWaiter, 'position' | 'waitedMs'>)[];
  readonly more?: boolean;
};

export type LockSchemas = {
  Lease: LeaseResult;
  ListLeasesResponse: ResultOf<'leaseList'>;
  GetLeaseResponse: ResultOf<'leaseInfo'>;
  KeepLeaseAliveResponse: ResultOf<'leaseKeepAlive'>;

  Lock: WireLock;
  LockHolder: WireHolder;
  LockWaiter: WireWaiter;
  LockHold: LockHold;
  /** A lock or a leadership that was granted. */
  Grant: AcquireResult;
  ListLocksResponse: ResultOf<'lockList'>;
  GetLockHistoryResponse: ResultOf<'lockHistory'>;
  ForceReleaseLockResponse: ResultOf<'forceRelease'>;

  Election: Election;
  ListElectionsResponse: { readonly elections: readonly Election[]; readonly more?: boolean };
  LeaderEvent: { readonly name: string; readonly revision: number; readonly leader: Candidate | null };
};
