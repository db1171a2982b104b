import { MAX_WRITE_WAIT_MS } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { schedulerOf } from '@latchkey/scheduler';
import { CONFIG_PREFIX, namesOf, type Candidate, type Reader, type StateReader } from '@latchkey/state-machine';
import { rejectsPresent } from '../readers/reader-status.js';
import type { ReturningReaders } from '../readers/returning-readers.js';
import { tooManyChecks } from './check-queue.js';
import type { Layers } from './intended-writes.js';
import type { Answer, Outcome, Questions } from '../readers/questions.js';
import { kindsOf, type Kind } from './reader-kinds.js';

export const INSTANCES_PER_KIND = 5;
/** Beyond this many questions in one round, each kind gets fewer, down to one instance. */
const QUESTIONS_PER_ROUND = 100;
const MAX_ROUNDS = 8;
/** After this time, other instances are asked in place of silent ones. */
const ROUND_MS = 250;
/** While a reader is away. Together they last about as long as an idle SDK needs to leave a hung node. */
const MAX_POLLS = 6;

export type PollParts = {
  readonly reader: StateReader;
  readonly clock: Clock;
  readonly questions: Pick<Questions, 'ask'>;
  readonly returning: Pick<ReturningReaders, 'areReconnecting' | 'areRegistering'>;
};

export type Reply = { readonly reader: Reader; readonly answer: Answer };
export type Poll = {
  /** From a reader that accepts the present settings. */
  readonly rejection: Reply | null;
  readonly accepting: readonly Reply[];
  /** A reader of each kind of which none has accepted. */
  readonly unknown: readonly Reader[];
};

/**
 * Asks a few instances of each kind of reader. It ends at the first rejection, and at the deadline unless a kind is away.
 * @throws WireError if other writes have left a kind no time to answer, or it stays away
 */
export async function pollReaders(parts: PollParts, layers: Layers, deadlineMs: number): Promise<Poll> {
  for (let count = 0; count < MAX_POLLS; count += 1) {
    const poll = await pollOnce(parts, layers, count === 0 ? deadlineMs : parts.clock.nowMs() + MAX_WRITE_WAIT_MS);
    if (poll !== null) return poll;
  }
  throw tooManyChecks();
}

/** Null if a kind is away. */
async function pollOnce(parts: PollParts, layers: Layers, deadlineMs: number): Promise<Poll | null> {
  const { reader: state, clock, questions, returning } = parts;
  const scheduler = schedulerOf(clock);
  const [asked, accepted, away] = [new Set<string>(), new Set<string>(), new Set<string>()];
  /** The instances of each kind in which a reader was busy, or has answered. */
  const [busy, answered] = [new Map<string, Set<string>>(), new Map<string, Set<string>>()];
  const accepting: Reply[] = [];
  const found: { rejection: Reply | null } = { rejection: null };
  let [pendingCount, wake] = [0, (): void => undefined];
  const terms = { deadlineMs, waitsForAbsent: returning.areReconnecting() };
  const hear = async (kind: Kind, reader: Reader, answer: Outcome): Promise<void> => {
    if (answer === 'away') away.add(kind.id);
    if (answer === null || answer === 'away') return;
    (answer === 'busy' ? busy : answered).getOrInsertComputed(kind.id, () => new Set()).add(reader.leaseId);
    if (answer === 'busy') return;
    if (answer.verdict !== 'rejected') {
      accepted.add(kind.id);
      accepting.push({ reader, answer });
      return;
    }
    if (await hasSay(parts, reader, terms)) found.rejection ??= { reader, answer };
  };
  let kinds: readonly Kind[] = [];
  let known: ReadonlySet<string> | null = null;
  for (let round = 0; round < MAX_ROUNDS && found.rejection === null && clock.nowMs() < deadlineMs; round += 1) {
    kinds = await scheduler.share(kindsOf(state, layers, clock.wallTimeMs()));
    const first: ReadonlySet<string> = (known ??= new Set(kinds.flatMap(({ instances }) => instances.map(leaseOf))));
    const share = Math.max(1, Math.min(INSTANCES_PER_KIND, Math.floor(QUESTIONS_PER_ROUND / kinds.length)));
    const due = kinds.flatMap((kind) =>
      kind.instances
        .filter((each) => !asked.has(kind.id + leaseOf(each)) && !(answered.has(kind.id) && first.has(leaseOf(each))))
        .slice(0, share)
        .flatMap((readers) => readers.map((reader) => ({ kind, reader }))),
    );
    const readers = due.map(({ reader }) => reader);
    const answers = due.length === 0 ? [] : questions.ask(readers, candidateFor(layers, readers), terms);
    for (const [at, { kind, reader }] of due.entries()) {
      asked.add(kind.id + reader.leaseId);
      pendingCount += 1;
      void answers[at]
        ?.then((answer) => hear(kind, reader, answer))
        .finally(() => ((pendingCount -= 1) === 0 || found.rejection !== null) && wake());
    }
    const isAwaited = (): boolean => [...layers.keys()].some((prefix) => returning.areRegistering(prefix));
    if (pendingCount === 0 && !isAwaited()) break;
    await new Promise<void>((resolve) => {
      const timer = clock.setTimer(Math.min(ROUND_MS, deadlineMs - clock.nowMs()), resolve);
      wake = () => {
        timer.cancel();
        resolve();
      };
    });
    if (pendingCount === 0 && kinds.every(({ id }) => answered.has(id)) && !isAwaited()) break;
  }
  // The open questions end at the deadline.
  if (pendingCount > 0 && found.rejection === null) await new Promise<void>((resolve) => (wake = resolve));
  // The readers of one instance may have different validators, so only another instance speaks for a busy one.
  const isUnchecked = [...busy].some(([id, leaseIds]) => answered.get(id)?.isSubsetOf(leaseIds) ?? true);
  if (found.rejection === null && isUnchecked) throw tooManyChecks();
  if (found.rejection === null && !away.isSubsetOf(answered)) return null;
  const unknown = kinds.flatMap(({ id, instances }) => (accepted.has(id) ? [] : (instances[0]?.[0] ?? [])));
  return { ...found, accepting, unknown };
}

/** Asks exactly these readers, for a change that they have accepted on top of other settings. */
export async function firstRejection(
  parts: PollParts,
  readers: readonly Reader[],
  layers: Layers,
): Promise<Reply | null> {
  if (readers.length === 0) return null;
  const terms = { deadlineMs: parts.clock.nowMs() + MAX_WRITE_WAIT_MS, waitsForAbsent: false };
  const answers = parts.questions.ask(readers, candidateFor(layers, readers), terms);
  const { promise, resolve } = Promise.withResolvers<Reply>();
  const hearing = readers.map(async (reader, at) => {
    const answer = await answers[at];
    if (answer === 'busy' || answer === 'away') throw tooManyChecks();
    if (answer?.verdict === 'rejected' && (await hasSay(parts, reader, terms))) resolve({ reader, answer });
  });
  return Promise.race([promise, Promise.all(hearing).then(() => null)]);
}

/** Whether a reader accepts the present settings. Its report may be late, or tell of a failed hook, so its validator is asked. */
async function hasSay(
  { reader: state, clock, questions }: PollParts,
  reader: Reader,
  terms: Parameters<Questions['ask']>[2],
): Promise<boolean> {
  const control = await questions.ask([reader], new Map(), terms)[0];
  return control && typeof control === 'object'
    ? control.verdict !== 'rejected'
    : !(await schedulerOf(clock).share(rejectsPresent(state, reader)));
}

const leaseOf = (readers: readonly Reader[]): string => readers[0]?.leaseId ?? '';

function candidateFor(layers: Layers, readers: readonly Reader[]): Candidate {
  const candidate = new Map<string, Uint8Array | null>();
  const views = new Map(readers.map((each) => [`${Number(each.isLayered)}${each.path}`, each]));
  for (const [prefix, values] of layers)
    for (const view of views.values())
      for (const name of namesOf(values).within(view))
        candidate.set(prefix.slice(CONFIG_PREFIX.length) + name, values.get(name) ?? null);
  return candidate;
}
