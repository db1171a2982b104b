import type { ListedProcess, RosterView } from '@latchkey/replica';
import { BEAT_MS, FORGET_MS, LOADING_SILENCE_MS, SILENCE_MS, UNLINKED_SILENCE_MS } from '../options/election-times.js';
import type { Liveness } from '../ports/standbys.js';

type Pulse = {
  readonly heartbeat: string | null;
  readonly silentMs: number;
  /** Unlike `silentMs`, it outlasts a late view and includes the waits for views, so that delays cannot keep the dead in place. */
  readonly stillMs: number;
  readonly hasAdvanced: boolean;
  /** The database was slow or away since the last advance, which may explain a missing session. */
  readonly isExcused: boolean;
  /** It fell silent while it had a session, so the end of that session does not show the end of the process. */
  readonly wasPaused?: boolean;
};

/**
 * Judges heartbeats from successive views. Silence is counted only in the pauses between prompt responses, so a slow
 * database, or a pause of this process, is not held against another. Only after `FORGET_MS` do slow responses count too.
 */
export class RosterWatch {
  view: RosterView = { owner: null, unlistedHeartbeat: null, processes: [] };
  /** The owners that have announced their leave on a link, which is quicker than their entries. */
  readonly leaving: Set<string | null> = new Set();
  private pulses = new Map<string, Pulse>();
  /** The last owner that fell silent before its link ended, which may therefore have only timed out. */
  private stalledOwner: string | null = null;
  private ownerAtStart: string | null | undefined;

  /** @param isNeeded whether a process has something that this one lacks */
  constructor(
    private readonly isNeeded: (listed: ListedProcess) => boolean = () => false,
    private readonly ownAddresses: readonly string[] = [],
  ) {}

  /**
   * @param pausedMs the pause before this view; null if the view was late, or the one before it failed
   * @param waitedMs how long the view took
   */
  take(view: RosterView, pausedMs: number | null, waitedMs: number = 0): void {
    if (this.ownerAtStart === undefined) this.ownerAtStart = view.owner;
    // A process publishes its state before it beats. The silence of a long load must not count against it once it is active.
    const heartbeats = new Map(
      view.processes.map(({ id, state, heartbeat }) => [id, heartbeat && `${state} ${heartbeat}`]),
    );
    if (view.owner !== null && !heartbeats.has(view.owner)) heartbeats.set(view.owner, view.unlistedHeartbeat);
    this.pulses = new Map(
      [...heartbeats].map(([id, beat]) => [id, nextPulse(this.pulses.get(id), beat, pausedMs, waitedMs)]),
    );
    for (const id of this.leaving) if (!heartbeats.has(id ?? '')) this.leaving.delete(id);
    this.view = view;
  }

  get owner(): ListedProcess | null {
    return this.view.processes.find(({ id }) => id === this.view.owner) ?? null;
  }

  get live(): readonly ListedProcess[] {
    return this.view.processes.filter((listed) => this.liveness(listed) === 'live');
  }

  get isOwnerOverdue(): boolean {
    return (this.pulses.get(this.view.owner ?? '')?.silentMs ?? 0) > BEAT_MS;
  }

  /**
   * Why the owner should be replaced now; null if it should not.
   * @param hasLostLink the link to the owner has just ended, and cannot be opened again
   */
  vacancy(isDatabaseSlow: boolean, hasLostLink = false): string | null {
    const pulse = this.pulses.get(this.view.owner ?? '');
    if (pulse === undefined) return 'the store is new';
    const { owner } = this;
    if (owner === null) {
      // Between processes with and without standbys, the one that started later wins.
      if (this.view.owner === this.ownerAtStart) return 'the store was last used without standbys';
      const limitMs = pulse.hasAdvanced && !pulse.isExcused ? SILENCE_MS : LOADING_SILENCE_MS;
      return isSilentFor(pulse, limitMs) ? 'the process without standbys has stopped writing' : null;
    }
    if (owner.state === 'stopping') return `${owner.name} has stopped`;
    if (this.isLeaving(owner)) return `${owner.name} is about to stop`;
    if (owner.heartbeat === null && this.successorOf(owner)?.state === 'standby')
      return `${owner.name} has given up its claim`;
    // On a slow database, a healthy owner may have timed out and be reconnecting.
    const mayReturn = (pulse.isExcused || isDatabaseSlow) && pulse.stillMs < FORGET_MS;
    if (owner.heartbeat === null)
      return mayReturn && pulse.silentMs < SILENCE_MS ? null : `the database session of ${owner.name} has ended`;
    if (!hasLostLink && pulse.silentMs >= SILENCE_MS) this.stalledOwner = owner.id;
    const mayBeBlocked = owner.state !== 'active' && owner.id === this.stalledOwner;
    // A pooler hides the end of a session, so the end of the link stands in for it.
    const hasCrashed = hasLostLink && owner.isPooled === true && !mayBeBlocked;
    if (hasCrashed && pulse.silentMs >= (mayReturn ? SILENCE_MS : UNLINKED_SILENCE_MS))
      return `the link and the heartbeat of ${owner.name} have ended`;
    if (this.isRestartOf(owner) && pulse.silentMs >= SILENCE_MS)
      return `this process has started at the address of ${owner.name}`;
    return this.isSilent(owner) ? `the heartbeat of ${owner.name} has stopped` : null;
  }

  /** Silence is all that a pooled process shows of its end, so it then counts as absent. */
  liveness(listed: ListedProcess): Liveness {
    if (listed.heartbeat === null) return 'absent';
    if (!this.isSilent(listed)) return 'live';
    return listed.isPooled === true ? 'absent' : 'silent';
  }

  /** Whether the entry's process has left, or goes on under another id. */
  isObsolete(listed: ListedProcess): boolean {
    const { id, state, isPooled } = listed;
    if (this.liveness(listed) !== 'absent') return false;
    if (state === 'stopping' || this.successorOf(listed) !== undefined) return true;
    const mayBePaused = isPooled === true || this.pulses.get(id)?.wasPaused === true;
    if (mayBePaused && this.wasSeenRunning(listed) && this.isNeeded(listed)) return false;
    const { silentMs = 0, stillMs = 0 } = this.pulses.get(id) ?? {};
    return silentMs >= (stillMs >= 2 * FORGET_MS ? SILENCE_MS : FORGET_MS);
  }

  isLeaving({ id, isLeaving }: ListedProcess): boolean {
    return isLeaving === true || this.leaving.has(id);
  }

  wasSeenRunning({ id }: ListedProcess): boolean {
    return this.pulses.get(id)?.hasAdvanced === true;
  }

  /** Isolated containers can share their addresses, so an owner that has been seen running does not count. */
  private isRestartOf(owner: ListedProcess): boolean {
    const { addresses } = owner.contact;
    const hasItsAddresses = addresses.length > 0 && addresses.every((address) => this.ownAddresses.includes(address));
    return owner.isPooled === true && owner.id === this.ownerAtStart && hasItsAddresses && !this.wasSeenRunning(owner);
  }

  /** The entry under which the process of an absent one goes on. */
  private successorOf({ contact }: ListedProcess): ListedProcess | undefined {
    return this.view.processes.find(
      (other) => this.liveness(other) !== 'absent' && other.contact.publicKey === contact.publicKey,
    );
  }

  private isSilent({ id, state }: ListedProcess): boolean {
    const limitMs = state === 'loading' ? LOADING_SILENCE_MS : SILENCE_MS;
    const pulse = this.pulses.get(id);
    return pulse !== undefined && isSilentFor(pulse, limitMs);
  }
}

function isSilentFor({ silentMs, stillMs }: Pulse, limitMs: number): boolean {
  return silentMs >= limitMs || stillMs >= FORGET_MS;
}

function nextPulse(
  before: Pulse | undefined,
  heartbeat: string | null,
  pausedMs: number | null,
  waitedMs: number,
): Pulse {
  const isLate = pausedMs === null;
  if (before === undefined) return { heartbeat, silentMs: 0, stillMs: 0, hasAdvanced: false, isExcused: isLate };
  if (heartbeat !== null && heartbeat !== before.heartbeat)
    return { heartbeat, silentMs: 0, stillMs: 0, hasAdvanced: true, isExcused: isLate };
  const silentMs = isLate ? 0 : before.silentMs + pausedMs;
  const wasPaused = before.wasPaused === true || (heartbeat !== null && silentMs >= SILENCE_MS);
  // One long wait may be a stall that has held up everyone.
  const stillMs = before.stillMs + (pausedMs ?? 0) + Math.min(waitedMs, SILENCE_MS);
  return { ...before, heartbeat, silentMs, stillMs, isExcused: isLate || before.isExcused, wasPaused };
}
