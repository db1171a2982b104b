import { MAX_WRITE_WAIT_MS, type RequestOf } from '@latchkey/contracts';
import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import type { Candidate, LeaseId, Reader } from '@latchkey/state-machine';
import type { RandomSource } from '../../ports/random.js';
import type { PeerVersions } from '../../cluster/upgrade/peer-versions.js';
import { HeldQuestions, type Question } from './held-questions.js';

/** The ids of questions lie above those of all roll-outs. */
const FIRST_ID = 2 ** 48;

export const isQuestionId = (id: number): boolean => id >= FIRST_ID;

export type Answer = Omit<RequestOf<'rolloutReport'>, 'lease'>;
/** `busy`: the reader had no time for this question, because of others. `away`: a failed node may have kept it from the reader. */
export type Outcome = Answer | 'busy' | 'away' | null;

type Asked = { readonly id: number; readonly leaseId: LeaseId; readonly readerId: number };
type Round = { readonly asked: readonly Asked[]; readonly changes: readonly (readonly [string, string | null])[] };
type Notice = {
  readonly ask?: Round;
  /** The questions of a round whose sessions have no connection to the sender. */
  readonly absent?: readonly number[];
  /** Its other questions. */
  readonly reached?: readonly number[];
  readonly answer?: Answer;
  /** A question that its reader need not see again, if it moves to another node. */
  readonly done?: readonly [LeaseId, number];
  /** A question whose reader is at work on others. */
  readonly busy?: number;
  /** A question that gets its full time again. */
  readonly extended?: number;
};
type Open = {
  readonly settle: (answer: Outcome) => void;
  readonly extend: () => void;
  /** The nodes that have not said that its reader is absent. */
  readonly mayHold: Set<NodeId>;
  readonly waitsForAbsent: boolean;
  isReached: boolean;
  isBusy: boolean;
};

type Parts = {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly peers: Pick<PeerVersions, 'notify' | 'onNotice' | 'of'>;
  readonly connectedPeers: () => readonly NodeId[];
  /** Makes those of the sessions that are connected to this node read their assignments, and returns them. */
  readonly prompt: (leaseIds: readonly LeaseId[]) => readonly LeaseId[];
};

/**
 * Asks single readers whether they accept a change, on whichever node they are. To an SDK, a question is the check of a
 * roll-out. But it lives only in memory, so it costs no log entry, and a write can give up on it.
 */
export class Questions {
  /** Those that this node has asked, by id. */
  private readonly open = new Map<number, Open>();
  /** Those of any node. Every node keeps them, because a session may yet connect to it. */
  private readonly held: HeldQuestions;

  constructor(private readonly parts: Parts) {
    this.held = new HeldQuestions(parts.clock, {
      onBusy: ({ id, asker }) => this.send(asker, { busy: id }),
      onExtended: ({ id, asker }) => this.send(asker, { extended: id }),
      onTurn: (leaseId) => parts.prompt([leaseId]),
    });
    parts.peers.onNotice(({ from, notice }) => this.receive(from, notice));
  }

  /**
   * Gives each reader's answer. Null if it has none by the deadline, which its progress extends, or has no connection.
   * @param waitsForAbsent readers may be on their way from a failed node, so one without a connection counts as away
   */
  ask(
    readers: readonly Reader[],
    candidate: Candidate,
    { deadlineMs, waitsForAbsent }: { readonly deadlineMs: number; readonly waitsForAbsent: boolean },
  ): readonly Promise<Outcome>[] {
    const { clock, random, nodeId, peers, connectedPeers } = this.parts;
    const nodes = [...connectedPeers(), nodeId];
    // A node of Latchkey 1.0 never responds.
    const responsive = new Set(nodes.filter((node) => peers.of(node)?.supportedClusterVersion !== undefined));
    const fullTimeEndMs = clock.nowMs() + MAX_WRITE_WAIT_MS;
    const firstId = FIRST_ID + Buffer.from(random.bytes(6)).readUIntBE(0, 6);
    const asked = readers.map(({ leaseId, readerId }, at) => ({ id: firstId + at, leaseId, readerId }));
    const answers = asked.map(
      ({ id }) =>
        new Promise<Outcome>((resolve) => {
          const giveUp = (): void => {
            const mayHang = !open.isReached && !open.mayHold.isDisjointFrom(responsive);
            // A short deadline is no reason to take a distant node for hung.
            if (mayHang && clock.nowMs() < fullTimeEndMs) timer = clock.setTimer(fullTimeEndMs - clock.nowMs(), giveUp);
            else if (open.isBusy) settle('busy');
            else settle(mayHang || (waitsForAbsent && !open.isReached) ? 'away' : null);
          };
          let timer = clock.setTimer(Math.max(0, deadlineMs - clock.nowMs()), giveUp);
          const extend = (): void => {
            timer.cancel();
            timer = clock.setTimer(MAX_WRITE_WAIT_MS, giveUp);
          };
          const settle = (answer: Outcome): void => {
            timer.cancel();
            this.open.delete(id);
            resolve(answer);
          };
          const open: Open = {
            settle,
            extend,
            mayHold: new Set(nodes),
            waitsForAbsent,
            isReached: false,
            isBusy: false,
          };
          this.open.set(id, open);
        }),
    );
    const changes = Array.from(
      candidate,
      ([name, value]) => [name, value && Buffer.from(value).toString('base64')] as const,
    );
    for (const node of nodes) this.send(node, { ask: { asked, changes } });
    return answers;
  }

  show(leaseId: LeaseId): readonly Question[] {
    return this.held.show(leaseId);
  }

  progressed(leaseId: LeaseId): void {
    this.held.progressed(leaseId);
  }

  answered(leaseId: LeaseId, answer: Answer): void {
    const question = this.held.answered(leaseId, answer.id);
    if (question === undefined) return;
    this.send(question.asker, { answer });
    for (const node of this.parts.connectedPeers()) this.send(node, { done: [leaseId, answer.id] });
  }

  private send(to: NodeId, notice: Notice): void {
    if (to === this.parts.nodeId) this.receive(to, notice);
    else this.parts.peers.notify(to, notice);
  }

  private receive(
    from: NodeId,
    { ask, absent = [], reached = [], answer, done, busy = 0, extended = 0 }: Notice,
  ): void {
    if (ask !== undefined) this.hold(from, ask);
    if (answer !== undefined) this.open.get(answer.id)?.settle(answer);
    if (done !== undefined) this.held.remove(...done);
    this.open.get(extended)?.extend();
    const delayed = this.open.get(busy);
    if (delayed !== undefined) delayed.isBusy = true;
    for (const id of absent) {
      const open = this.open.get(id);
      if (open?.mayHold.delete(from) === true && open.mayHold.size === 0 && !open.waitsForAbsent) open.settle(null);
    }
    for (const open of reached.map((id) => this.open.get(id))) if (open !== undefined) open.isReached = true;
  }

  private hold(asker: NodeId, { asked, changes }: Round): void {
    const candidate = new Map(
      changes.map(([name, text]) => [name, text === null ? null : Buffer.from(text, 'base64')]),
    );
    for (const { id, leaseId, readerId } of asked) this.held.add(leaseId, { id, readerId, candidate, asker });
    const connected = new Set(this.parts.prompt([...new Set(asked.map(({ leaseId }) => leaseId))]));
    const idsOf = (isConnected: boolean): number[] =>
      asked.flatMap(({ id, leaseId }) => (connected.has(leaseId) === isConnected ? id : []));
    this.send(asker, { absent: idsOf(false), reached: idsOf(true) });
  }
}
