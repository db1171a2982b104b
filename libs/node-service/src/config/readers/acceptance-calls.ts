import type { AcceptedRevisions } from '@latchkey/contracts';
import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import type { LeaseId } from '@latchkey/state-machine';
import type { PeerVersions } from '../../cluster/upgrade/peer-versions.js';
import type { Acceptances } from './acceptances.js';
import type { ReturningReaders } from './returning-readers.js';

/** A node gives up on its sessions when none has responded for this long. */
export const QUIET_MS = 500;
export const MAX_CALL_MS = 2_000;
const CHECK_MS = 50;

type Parts = {
  readonly clock: Clock;
  readonly acceptances: Acceptances;
  readonly returning: Pick<ReturningReaders, 'areReconnecting'>;
  /** False while a node may be of 1.0, which would not respond. Until then, clients report through the log. */
  readonly isEnabled: () => boolean;
  readonly peers: Pick<PeerVersions, 'notify' | 'onNotice'>;
  readonly connectedPeers: () => readonly NodeId[];
  /** Makes those of the sessions that are connected to this node read their assignments, and returns them. */
  readonly prompt: (leaseIds: readonly LeaseId[]) => readonly LeaseId[];
};
type Notice = { readonly call?: { readonly id: number; readonly leaseIds: LeaseId[] }; readonly called?: number };
type Wait<Item> = { readonly awaited: Set<Item>; readonly done: () => void };

/** Fetches acceptances for a caller who cannot wait for the next renewals. Each node asks the sessions that are connected to it. */
export class AcceptanceCalls {
  /** The sessions that have yet to respond to a prompt. */
  private readonly promptedAtMs = new Map<LeaseId, number>();
  private readonly forSessions = new Set<Wait<LeaseId>>();
  private readonly forPeers = new Map<number, Wait<NodeId>>();
  private lastId = 0;

  constructor(private readonly parts: Parts) {
    parts.peers.onNotice(({ from, notice }) => this.receive(from, notice));
  }

  get isEnabled(): boolean {
    return this.parts.isEnabled();
  }

  /**
   * Resolves when this node knows what the sessions have accepted, except for those that do not respond.
   * @param isMoot ends the wait early
   */
  async fetch(leaseIds: readonly LeaseId[], isMoot: () => boolean = () => false): Promise<void> {
    const { clock, acceptances, returning } = this.parts;
    const deadlineMs = clock.nowMs() + MAX_CALL_MS;
    const isOver = (): boolean => clock.nowMs() >= deadlineMs || isMoot();
    const serials = new Map(leaseIds.map((id) => [id, acceptances.serialOf(id)]));
    for (let unheard = [...serials.keys()]; unheard.length > 0 && this.isEnabled && !isOver();) {
      await Promise.all([this.askPeers(unheard, isOver), this.askSessions(unheard, isOver)]);
      unheard = unheard.filter((id) => acceptances.serialOf(id) === serials.get(id));
      if (unheard.length === 0 || !returning.areReconnecting()) return;
      await new Promise<void>((resolve) => void clock.setTimer(CHECK_MS, resolve));
    }
  }

  /** The session has read its assignments from this node, or has ended. */
  responded(leaseId: LeaseId, accepted?: AcceptedRevisions): void {
    if (accepted !== undefined) this.parts.acceptances.note(leaseId, accepted);
    this.promptedAtMs.delete(leaseId);
    for (const wait of this.forSessions) strike(wait, leaseId);
  }

  private receive(from: NodeId, { call, called = 0 }: Notice): void {
    const wait = this.forPeers.get(called);
    if (wait !== undefined) strike(wait, from);
    if (call === undefined) return;
    void this.askSessions(call.leaseIds, () => false).then(() => {
      this.parts.acceptances.share(from, call.leaseIds);
      this.parts.peers.notify(from, { called: call.id });
    });
  }

  private async askPeers(leaseIds: readonly LeaseId[], isOver: () => boolean): Promise<void> {
    const { peers, connectedPeers, acceptances } = this.parts;
    const id = (this.lastId += 1);
    const serials = leaseIds.map((each) => acceptances.serialOf(each));
    const awaited = new Set(connectedPeers());
    for (const peer of awaited) peers.notify(peer, { call: { id, leaseIds } });
    // A peer that hangs delays only a call that may concern its sessions.
    const areAllHeard = (): boolean => leaseIds.every((each, at) => acceptances.serialOf(each) !== serials[at]);
    await this.until(
      awaited,
      (wait) => this.forPeers.set(id, wait),
      () => isOver() || areAllHeard(),
    );
    this.forPeers.delete(id);
  }

  private async askSessions(leaseIds: readonly LeaseId[], isOver: () => boolean): Promise<void> {
    const { clock, prompt } = this.parts;
    let heardAtMs = clock.nowMs();
    for (const id of prompt(leaseIds.filter((each) => !this.promptedAtMs.has(each))))
      this.promptedAtMs.set(id, heardAtMs);
    // A silent session delays only its first caller.
    const awaited = new Set(leaseIds.filter((id) => heardAtMs - (this.promptedAtMs.get(id) ?? -Infinity) < QUIET_MS));
    let { size } = awaited;
    const isQuiet = (): boolean => {
      if (awaited.size < size) [size, heardAtMs] = [awaited.size, clock.nowMs()];
      return clock.nowMs() - heardAtMs >= QUIET_MS;
    };
    const wait = await this.until(
      awaited,
      (each) => this.forSessions.add(each),
      () => isQuiet() || isOver(),
    );
    this.forSessions.delete(wait);
  }

  private until<Item>(
    awaited: Set<Item>,
    register: (wait: Wait<Item>) => unknown,
    givesUp: () => boolean,
  ): Promise<Wait<Item>> {
    return new Promise((resolve) => {
      const wait: Wait<Item> = { awaited, done: () => resolve(wait) };
      const check = (): unknown =>
        awaited.size === 0 || givesUp() ? wait.done() : this.parts.clock.setTimer(CHECK_MS, check);
      register(wait);
      check();
    });
  }
}

function strike<Item>({ awaited, done }: Wait<Item>, item: Item): void {
  if (awaited.delete(item) && awaited.size === 0) done();
}
