import { errorBody, type ErrorBody, type ResultOf, type RolloutAssignment } from '@latchkey/contracts';
import { eachInSteps, MESSAGE_WORK, type Scheduler } from '@latchkey/scheduler';
import {
  isCanary,
  runningWithId,
  type ApplyResult,
  type LeaseId,
  type Participant,
  type RunningRollout,
  type StateReader,
} from '@latchkey/state-machine';
import { SharedMessage } from '../../watch/shared-message.js';

export type RolloutWatch = { readonly leaseId: LeaseId; readonly deliver: (message: SharedMessage) => void };

/** A role, and the number of readers that it is for. */
type Roles = ReadonlyMap<LeaseId, `${RolloutAssignment['role']} ${number}`>;

const RESYNC = errorBody('UNAVAILABLE', 'this node has skipped entries; open the watch again');
const NO_ROLES: Roles = new Map();

export function roleOf({ rollout }: RunningRollout, participant: Participant): RolloutAssignment['role'] | null {
  if (rollout.phase === 'check' || participant.state === 'asked') return 'check';
  return isCanary(participant) ? 'canary' : null;
}

/** Tells instances when to read their assignments again. The message has no content, so it needs no permission. */
export class RolloutWatches {
  private readonly byLease = new Map<LeaseId, Set<RolloutWatch>>();
  /**
   * The roles last signalled, by roll-out. Participants get another role only when a phase begins or a reader joins.
   */
  private readonly told = new Map<number, { readonly changeCount: number; readonly roles: Roles }>();

  constructor(
    private readonly reader: Pick<StateReader, 'rollouts' | 'revision'>,
    private readonly scheduler: Scheduler,
  ) {}

  /** Needs no read barrier: the client reads its assignments next, and a node that is behind signals as it catches up. */
  open(watch: RolloutWatch): ResultOf<'watchRollouts'> {
    const { byLease } = this;
    byLease.set(watch.leaseId, (byLease.get(watch.leaseId) ?? new Set<RolloutWatch>()).add(watch));
    return { revision: this.reader.revision };
  }

  close(watch: RolloutWatch): void {
    const watches = this.byLease.get(watch.leaseId);
    watches?.delete(watch);
    if (watches?.size === 0) this.byLease.delete(watch.leaseId);
  }

  get isEmpty(): boolean {
    return this.byLease.size === 0;
  }

  applied({ leaseChanges }: Pick<ApplyResult, 'leaseChanges'>): void {
    for (const { type, leaseId } of leaseChanges)
      if (type === 'ended' && this.byLease.has(leaseId))
        this.end(leaseId, errorBody('LEASE_NOT_FOUND', 'the lease has ended'));
    const { running } = this.reader.rollouts;
    if (running.size === 0 && this.told.size === 0) return;
    for (const [id, { roles }] of this.told) {
      if (runningWithId(this.reader.rollouts, id) !== undefined) continue;
      this.told.delete(id);
      this.signal(roles, NO_ROLES);
    }
    for (const each of running.values()) {
      const { id, step, joinCount } = each.rollout;
      const { changeCount, roles: before = NO_ROLES } = this.told.get(id) ?? {};
      if (changeCount === step + joinCount) continue;
      const roles = rolesOf(each);
      this.told.set(id, { changeCount: step + joinCount, roles });
      // A canary that has lost its grant has no role now, and must leave the candidate.
      const dismissed = [...before].filter(([leaseId, role]) => role.startsWith('canary') && !roles.has(leaseId));
      this.signal(roles, before);
      this.signal(new Map(dismissed), NO_ROLES);
    }
  }

  /** A snapshot has replaced the state. */
  replaced(): void {
    this.forEach([...this.byLease.keys()], (leaseId) => this.end(leaseId, RESYNC));
    this.told.clear();
    this.applied({ leaseChanges: [] });
  }

  /** Signals those of the leases that have a watch on this node, and returns them. */
  prompt(leaseIds: readonly LeaseId[]): readonly LeaseId[] {
    const message = new SharedMessage({ type: 'progress', revision: this.reader.revision });
    const watched = leaseIds.filter((id) => this.byLease.has(id));
    this.forEach(watched, (leaseId) => this.tell(leaseId, message));
    return watched;
  }

  /** Signals the leases whose role in `roles` is not the one in `others`. */
  private signal(roles: Roles, others: Roles): void {
    this.prompt([...roles.keys()].filter((id) => others.get(id) !== roles.get(id)));
  }

  private forEach(leaseIds: readonly LeaseId[], send: (leaseId: LeaseId) => void): void {
    if (leaseIds.length > 0) void this.scheduler.share(eachInSteps(leaseIds, send, MESSAGE_WORK));
  }

  private end(leaseId: LeaseId, error: ErrorBody): void {
    this.tell(leaseId, new SharedMessage({ type: 'ended', error }));
    this.byLease.delete(leaseId);
  }

  private tell(leaseId: LeaseId, message: SharedMessage): void {
    for (const watch of this.byLease.get(leaseId) ?? []) watch.deliver(message);
  }
}

function rolesOf(running: RunningRollout): Roles {
  const roles = new Map<LeaseId, `${RolloutAssignment['role']} ${number}`>();
  for (const [leaseId, participant] of running.participants) {
    const role = roleOf(running, participant);
    if (role !== null) roles.set(leaseId, `${role} ${participant.readerIds.length}`);
  }
  return roles;
}
