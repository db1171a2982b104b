import { keysAbove } from '@latchkey/config/jobs';
import type { Clock } from '@latchkey/replica';
import {
  isSingleKey,
  namespacePrefixOf,
  type Command,
  type Operation,
  type StateReader,
} from '@latchkey/state-machine';
import { skippedCheckOf } from '../settings/config-command.js';
import { MAX_QUEUED_MS, tooManyChecks } from './check-queue.js';
import { maySetOrDelete } from './intended-writes.js';
import { MAX_SINGLY_CHECKED } from './joint-writes.js';

/** Limits the memory of a session whose writes never pause. */
const MAX_TRACKED_KEYS = 10_000;

type Readers = Pick<StateReader['readers'], 'byView'>;
/** Resolves once the writes on which a check depends have their outcomes. @throws WireError if that took too long */
export type AfterEarlier = () => Promise<void>;
/** `isOpaque`: only the stored keys tell what it writes. */
type Mention = { readonly key: string; readonly isConditional: boolean; readonly isOpaque: boolean };

/** Writes of one session that can be checked side by side, and the outcomes that all of them wait for. */
class Round {
  readonly proposals = new Set<Promise<void>>();
  private readonly keys = new Set<string>();
  private readonly folders = new Set<string>();
  private readonly prefixes = new Set<string>();
  private hasForced = false;
  private hasOpaque = false;

  constructor(readonly earlier: Promise<unknown> | null) {}

  add(command: Command): void {
    this.hasForced ||= isForced(command);
    for (const { key, isOpaque } of mentionsOf(command)) {
      this.hasOpaque ||= isOpaque;
      this.keys.add(key);
      this.prefixes.add(namespacePrefixOf(key));
      for (const folder of keysAbove(key)) this.folders.add(folder);
    }
  }

  /** Whether the check of a command would overlook one of the round's writes. */
  mustPrecede(command: Command, readers: Readers): boolean {
    if (this.keys.size >= MAX_TRACKED_KEYS) return maySetOrDelete(command);
    const read = mentionsOf(command).filter((each) => isRead(each, readers));
    if (read.length === 0 || this.keys.size === 0 || isForced(command)) return false;
    // A forced write takes no place among the checked ones.
    return this.hasForced || this.hasOpaque || read.some((each) => this.affects(each, readers));
  }

  private affects({ key, isConditional, isOpaque }: Mention, readers: Readers): boolean {
    if (isOpaque || this.folders.has(key) || keysAbove(key).some((above) => this.keys.has(above))) return true;
    // The parts of a refused group are checked after later writes, which is harmless only if their keys differ.
    if (this.keys.has(key) && (isConditional || this.keys.size > MAX_SINGLY_CHECKED)) return true;
    const own = namespacePrefixOf(key);
    const isOtherLayer = (prefix: string): boolean => prefix !== own && this.prefixes.has(prefix);
    return Iterator.from(readers.byView(own)).some(([first]) => first?.[1].prefixes.some(isOtherLayer));
  }
}

/**
 * A write is checked against the stored settings, and readers also see the values of other checked writes. Where that is not
 * enough, as for a key below it or in another layer, it waits for the outcomes of its session's earlier writes.
 */
export class DependentWrites {
  private readonly rounds = new Map<string, Round>();

  constructor(
    private readonly reader: { readonly readers: Readers },
    private readonly clock: Pick<Clock, 'nowMs'>,
  ) {}

  /** Splits a session's batch where a write must wait, and calls `propose` at once for each part, in order. It must not reject. */
  inParts<Write extends { readonly command: Command }>(
    session: string,
    writes: readonly Write[],
    propose: (part: readonly Write[], afterEarlier?: AfterEarlier) => Promise<void>,
  ): void {
    const { readers } = this.reader;
    const matters = ({ command }: Write): boolean =>
      maySetOrDelete(command) &&
      (this.rounds.has(session) || mentionsOf(command).some((each) => isRead(each, readers)));
    if (!writes.some(matters)) return void propose(writes);
    let round = this.rounds.get(session) ?? new Round(null);
    let part: Write[] = [];
    const endPart = (): void => {
      if (part.length > 0) this.track(session, round, propose(part, this.waitOf(round)));
      part = [];
    };
    for (const write of writes) {
      if (round.mustPrecede(write.command, readers)) {
        endPart();
        round = new Round(Promise.all(round.proposals));
      }
      round.add(write.command);
      part.push(write);
    }
    endPart();
  }

  private waitOf({ earlier }: Round): AfterEarlier | undefined {
    if (earlier === null) return undefined;
    const deadlineMs = this.clock.nowMs() + MAX_QUEUED_MS;
    return async () => {
      await earlier;
      if (this.clock.nowMs() >= deadlineMs) throw tooManyChecks();
    };
  }

  private track(session: string, round: Round, proposal: Promise<void>): void {
    this.rounds.set(session, round);
    round.proposals.add(proposal);
    void proposal.then(() => {
      round.proposals.delete(proposal);
      if (round.proposals.size === 0 && this.rounds.get(session) === round) this.rounds.delete(session);
    });
  }
}

const isForced = (command: Command): boolean => skippedCheckOf(command) !== undefined;

const isRead = ({ key }: Mention, readers: Readers): boolean =>
  Iterator.from(readers.byView(namespacePrefixOf(key))).next().done !== true;

/** The settings that a command names. A range is named by its start, and a roll-out by its namespace. */
function mentionsOf(command: Command | Operation): readonly Mention[] {
  if (!maySetOrDelete(command)) return [];
  const mention = (key: string, revision: number | null, isOpaque = false): Mention => ({
    key,
    isConditional: revision !== null,
    isOpaque,
  });
  if (command.type === 'put') return [mention(command.key, command.expectedModRevision)];
  if (command.type === 'delete')
    return [mention(command.range.start, command.expectedModRevision, !isSingleKey(command.range))];
  if (command.type === 'transaction')
    return [...command.success, ...command.failure].flatMap(mentionsOf).map(({ key }) => mention(key, null, true));
  if (command.type === 'configChange')
    return command.writes.map(({ name, expectedModRevision }) => mention(command.prefix + name, expectedModRevision));
  return 'prefix' in command ? [mention(command.prefix, null, true)] : [];
}
