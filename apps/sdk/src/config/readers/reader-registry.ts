import type { AcceptedRevisions, RequestOf, WatchFrame } from '@latchkey/contracts';
import { LatchkeyError } from '../../errors/latchkey-error.js';
import type { Clock } from '../../ports/clock.js';
import type { KeptLease } from '../../session/kept-lease.js';
import { RevealedSecrets } from '../secrets/revealed-secrets.js';
import { AssignmentWatch } from './assignment-watch.js';
import type { Reader } from './reader.js';
import { ReportSender } from './report-sender.js';
import type { SessionParts } from './retries.js';
import { ValidatorTurns } from './validator-turns.js';

/** How long a start waits for its first reports, in case the cluster fails right after the first read. */
export const REGISTRATION_WAIT_MS = 2_000;
/** How many reports the cluster takes from one session. */
const MAX_READERS = 1_000;

export type Registration = {
  /** Resolves when the cluster has stored or refused the first report, or the reader has ended. */
  readonly attempted: Promise<void>;
  /** The report may have changed. */
  readonly update: () => void;
  readonly end: () => void;
};

type RegistryParts = Omit<SessionParts, 'lease'> & { readonly clock: Clock };
type Entry = { readonly reader: Reader; readonly label: string; readonly attempted: () => void };
type Session = {
  readonly lease: KeptLease;
  readonly watch: AssignmentWatch;
  /** The sender of each reader. A closed reader keeps its sender until the cluster has removed it. */
  readonly senders: Map<number, ReportSender>;
  /** Whether the cluster has stored a report, which shows that it supports roll-outs. */
  isRegistered: boolean;
};

/** The `live` objects of one client. Registers them under each session, and passes them that session's assignments. */
export class ReaderRegistry {
  /** The client has revealed a secret, which the message of any validator or hook may quote. */
  hasSeenSecrets = false;
  /** The client reads a service's settings once, so a failure is reported even with `report: false`. */
  isLoader = false;
  readonly secrets: RevealedSecrets = new RevealedSecrets();
  readonly validators: ValidatorTurns;
  readonly #entries = new Map<number, Entry>();
  /** The number of the last reader. Numbers are never reused, so that no assignment can name a later reader. */
  #lastNumber = 0;
  #reservedCount = 0;
  #serial = 0;
  #session: Session | null = null;
  #isConnected = false;
  readonly #heldBack = new Set<string>();
  #isTakingPart = true;
  #isClosed = false;

  constructor(private readonly parts: RegistryParts) {
    this.validators = new ValidatorTurns(parts, () => this.#session?.watch.reportProgress());
  }

  /**
   * Keeps room for a reader that is being opened, until the returned function is called.
   * @throws LatchkeyError TOO_LARGE if the cluster would refuse its report, so that no write could ask it
   */
  reserve(): () => void {
    if (this.#entries.size + this.#reservedCount >= MAX_READERS)
      throw new LatchkeyError(
        'TOO_LARGE',
        `a client has at most ${MAX_READERS} reporting live objects; follow their common folder with one, close some, or connect another client`,
      );
    this.#reservedCount += 1;
    return () => void (this.#reservedCount -= 1);
  }

  add(reader: Reader, label: string): Registration {
    const number = (this.#lastNumber += 1);
    const { promise: attempted, resolve: settle } = Promise.withResolvers<void>();
    if (this.#isClosed || !this.#isTakingPart) settle();
    if (!this.#isClosed) this.#entries.set(number, { reader, label, attempted: settle });
    this.#startSender(number);
    const update = (): void => void this.#session?.senders.get(number)?.update();
    const end = (): void => {
      this.#entries.delete(number);
      settle();
      update();
    };
    return { attempted, update, end };
  }

  /** Resolves when a cluster that responds knows that the stored settings keep this instance from starting. */
  async startFailed(failure: Omit<RequestOf<'configStartFailed'>, 'lease'>): Promise<void> {
    const { requests, sleeps } = this.parts;
    const lease = this.#session?.lease.id;
    if (lease !== undefined)
      await sleeps.outlasts(requests.call({ op: 'configStartFailed', lease, ...failure }), REGISTRATION_WAIT_MS);
  }

  /** What the next renewal or read of this session tells the cluster. Nothing if that would not take it. */
  accepted(leaseId: string): { readonly accepted?: AcceptedRevisions } {
    const session = this.#session;
    if (session?.lease.id !== leaseId || !session.watch.takesAccepted) return {};
    const byReader: Record<number, number> = {};
    for (const [number, { unreportedRevision }] of session.senders)
      if (unreportedRevision !== null) byReader[number] = unreportedRevision;
    return { accepted: { serial: (this.#serial += 1), byReader } };
  }

  /** Takes this instance out of `status`, checks and roll-outs. Its objects go on following the stored settings. */
  withdraw(): void {
    this.#isTakingPart = false;
    for (const { reader } of this.#entries.values()) reader.participant.dropAll();
    for (const sender of this.#session?.senders.values() ?? []) void sender.update();
  }

  /** The readers with this label report no accepted revision for now, because the application has hooks that cannot run yet. */
  holdBack(label: string): void {
    this.#heldBack.add(label);
  }

  /** Undoes `holdBack`. Resolves when a cluster that responds has the new reports. */
  async reportAll(): Promise<void> {
    if (this.#heldBack.size === 0) return;
    this.#heldBack.clear();
    const sent = Promise.all([...(this.#session?.senders.values() ?? [])].map((sender) => sender.update()));
    if (this.#isConnected) await this.parts.sleeps.outlasts(sent, REGISTRATION_WAIT_MS);
  }

  /**
   * Registers the readers under a new session. Null means that the session is lost, and with it all reports and
   * candidates.
   */
  sessionChanged(lease: KeptLease | null): void {
    const previous = this.#session;
    this.#session = null;
    previous?.watch.stop();
    for (const sender of previous?.senders.values() ?? []) sender.stop();
    if (lease === null || this.#isClosed) return;
    this.#session = { lease, watch: this.#createWatch(lease), senders: new Map(), isRegistered: false };
    for (const number of this.#entries.keys()) this.#startSender(number);
  }

  /** Registers the readers again. Even if the session has survived, its reports and roll-outs may not have. */
  historyChanged(): void {
    this.sessionChanged(this.#session?.lease ?? null);
  }

  connected(): void {
    this.#isConnected = true;
    for (const sender of this.#session?.senders.values() ?? []) sender.connected();
    this.#session?.watch.open();
  }

  disconnected(): void {
    this.#isConnected = false;
    this.#session?.watch.disconnected();
  }

  frame(frame: WatchFrame): void {
    this.#session?.watch.frame(frame);
  }

  /** Sends nothing: the reports end with the session. */
  close(): void {
    this.#isClosed = true;
    for (const { reader } of this.#entries.values()) reader.close();
    this.sessionChanged(null);
  }

  #readerInUse(number: number): Reader | undefined {
    return this.#isTakingPart ? this.#entries.get(number)?.reader : undefined;
  }

  #createWatch(lease: KeptLease): AssignmentWatch {
    return new AssignmentWatch({
      ...this.parts,
      lease,
      isWanted: () => this.#isConnected && this.#entries.size > 0 && this.#session?.isRegistered === true,
      accepted: () => this.accepted(lease.id),
      participants: (numbers) => numbers.flatMap((number) => this.#readerInUse(number)?.participant ?? []),
      dropCandidates: () => {
        for (const { reader } of this.#entries.values()) reader.participant.dropAll();
      },
    });
  }

  #startSender(number: number): void {
    const session = this.#session;
    const entry = this.#entries.get(number);
    if (session === null || entry === undefined || !this.#isTakingPart) return;
    const sender = new ReportSender({
      ...this.parts,
      lease: session.lease,
      reader: number,
      label: entry.label,
      report: () => {
        const report = this.#readerInUse(number)?.report() ?? null;
        return report !== null && this.#heldBack.has(entry.label) ? { ...report, revision: 0 } : report;
      },
      takesAccepted: () => session.watch.takesAccepted,
      attempted: (isStored) => {
        session.isRegistered ||= isStored;
        if (isStored) session.watch.open();
        entry.attempted();
      },
      ended: () => session.senders.delete(number),
    });
    session.senders.set(number, sender);
    void sender.update();
  }
}
