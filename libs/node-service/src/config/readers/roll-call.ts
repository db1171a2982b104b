import type { NodeId } from '@latchkey/raft';
import type { Clock, Timer } from '@latchkey/replica';
import type { LeaseId } from '@latchkey/state-machine';
import type { PeerVersions } from '../../cluster/upgrade/peer-versions.js';

const CALL_INTERVAL_MS = 500;
/** Calls to a session end when no caller has asked about it for this long. */
const INTEREST_MS = 2_000;
const MAX_SESSIONS_PER_NOTICE = 1_000;

type RollCallParts = {
  readonly clock: Clock;
  readonly peers: Pick<PeerVersions, 'notify' | 'onNotice'>;
  readonly connectedPeers: () => readonly NodeId[];
  /** Makes those of the sessions that are connected to this node read their assignments, and returns them. */
  readonly prompt: (leaseIds: readonly LeaseId[]) => readonly LeaseId[];
};

type Called = { readonly sinceMs: number; wantedAtMs: number; firstCallAtMs: number; heardAtMs: number };

/**
 * Finds out whether an instance's main thread runs. Its session cannot tell: a long one is seldom renewed, and a heartbeat
 * thread renews that of a hung process. But every SDK that takes part in roll-outs reads its assignments when it is prompted.
 */
export class RollCall {
  private readonly called = new Map<LeaseId, Called>();
  /** The peers that wait for a session on this node to respond. */
  private readonly callers = new Map<LeaseId, Set<NodeId>>();
  private readonly acknowledgedAtMs = new Map<NodeId, number>();
  /** Until when all connected peers have passed the calls on. After that, silence proves nothing. */
  private completeAtMs = -Infinity;
  private timer: Timer | null = null;

  constructor(private readonly parts: RollCallParts) {
    parts.peers.onNotice(({ from, notice: { rollCall, present } }) => {
      if (Array.isArray(rollCall)) this.passOn(from, rollCall);
      if (!Array.isArray(present)) return;
      this.acknowledgedAtMs.set(from, parts.clock.nowMs());
      for (const leaseId of present) this.heard(leaseId);
    });
  }

  /** Whether the instance has responded since `atMs`. From that time on, asking makes this node call it. */
  hasRespondedSince(leaseId: LeaseId, atMs: number): boolean {
    return this.parts.clock.nowMs() >= atMs && this.want(leaseId).heardAtMs >= atMs;
  }

  /** For how long the instance has ignored this node's calls, which asking starts. 0 for a silence that may be only the time between calls. */
  silentMs(leaseId: LeaseId): number {
    const { firstCallAtMs, heardAtMs } = this.want(leaseId);
    const silentMs = Math.floor(this.completeAtMs - Math.max(firstCallAtMs, heardAtMs));
    return silentMs > 3 * CALL_INTERVAL_MS ? silentMs : 0;
  }

  /** The session has read its assignments from this node. */
  responded(leaseId: LeaseId): void {
    this.heard(leaseId);
    for (const peer of this.callers.get(leaseId) ?? []) this.parts.peers.notify(peer, { present: [leaseId] });
    this.callers.delete(leaseId);
  }

  ended(leaseId: LeaseId): void {
    this.callers.delete(leaseId);
  }

  private heard(leaseId: LeaseId): void {
    const called = this.called.get(leaseId);
    if (called !== undefined) called.heardAtMs = this.parts.clock.nowMs();
  }

  private want(leaseId: LeaseId): Called {
    const nowMs = this.parts.clock.nowMs();
    const called = this.called.get(leaseId) ?? {
      sinceMs: nowMs,
      wantedAtMs: nowMs,
      firstCallAtMs: Infinity,
      heardAtMs: -Infinity,
    };
    called.wantedAtMs = nowMs;
    this.called.set(leaseId, called);
    this.timer ??= this.parts.clock.setTimer(CALL_INTERVAL_MS, () => this.callAll());
    return called;
  }

  private callAll(): void {
    const { clock, peers, connectedPeers, prompt } = this.parts;
    const nowMs = clock.nowMs();
    this.timer = null;
    for (const [leaseId, { wantedAtMs }] of this.called)
      if (nowMs - wantedAtMs > INTEREST_MS) this.called.delete(leaseId);
    if (this.called.size === 0) return;
    const others = connectedPeers();
    this.completeAtMs = Math.min(nowMs, ...others.map((peer) => this.acknowledgedAtMs.get(peer) ?? -Infinity));
    // Most instances apply a write at once, and calling a whole fleet after each would be wasted.
    const due = [...this.called].filter(([, { sinceMs, wantedAtMs }]) => wantedAtMs - sinceMs >= CALL_INTERVAL_MS / 2);
    for (const [, called] of due) called.firstCallAtMs = Math.min(called.firstCallAtMs, nowMs);
    const leaseIds = due.map(([leaseId]) => leaseId);
    prompt(leaseIds);
    for (let start = 0; start < leaseIds.length; start += MAX_SESSIONS_PER_NOTICE)
      for (const peer of others)
        peers.notify(peer, { rollCall: leaseIds.slice(start, start + MAX_SESSIONS_PER_NOTICE) });
    this.timer = clock.setTimer(CALL_INTERVAL_MS, () => this.callAll());
  }

  private passOn(caller: NodeId, leaseIds: readonly LeaseId[]): void {
    for (const leaseId of this.parts.prompt(leaseIds))
      this.callers.set(leaseId, (this.callers.get(leaseId) ?? new Set<NodeId>()).add(caller));
    this.parts.peers.notify(caller, { present: [] });
  }
}
