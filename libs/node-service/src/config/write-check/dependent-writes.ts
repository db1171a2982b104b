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
/**
 * Call it after a read barrier. Null if the check can begin, or a promise of the outcomes that it depends on.
 * @throws WireError if they took too long
 */
export type AfterEarlier = () => Promise<void> | null;
/** `isOpaque`: only the stored keys tell what it writes. */
type Mention = { readonly key: string; readonly isConditional: boolean; readonly isOpaque: boolean };
/** Writes of one session that can be checked side by side, once the `earlier` ones have their outcomes. */
type Round = {
  readonly written: Written;
  readonly proposals: Set<Promise<void>>;
  readonly earlier: Promise<unknown> | null;
};

/** What some commands name. */
class Written {
  private readonly keys = new Set<string>();
  private readonly folders = new Set<string>();
  private readonly prefixes = new Set<string>();
  private isUnknownToChecks = false;

  add(command: Command): void {
    for (const { key, isOpaque } of mentionsOf(command)) {
      // A forced write takes no place among the checked ones.
      this.isUnknownToChecks ||= isOpaque || skippedCheckOf(command) !== undefined;
      this.keys.add(key);
      this.prefixes.add(namespacePrefixOf(key));
      for (const folder of keysAbove(key)) this.folders.add(folder);
    }
  }

  /** Whether the check of a command would overlook one of them. @param layersOf the namespaces that are read with one */
  affects(command: Command, layersOf: (prefix: string) => Iterable<string> = () => this.prefixes): boolean {
    const { keys } = this;
    return mentionsOf(command).some(({ key, isConditional, isOpaque }) => {
      if (keys.size >= MAX_TRACKED_KEYS) return true;
      if (keys.size === 0 || skippedCheckOf(command) !== undefined) return false;
      if (this.isUnknownToChecks || isOpaque) return true;
      if (this.folders.has(key) || keysAbove(key).some((above) => keys.has(above))) return true;
      // The parts of a refused group are checked after later writes, which is harmless only if their keys differ.
      if (keys.has(key) && (isConditional || keys.size > MAX_SINGLY_CHECKED)) return true;
      const own = namespacePrefixOf(key);
      return Iterator.from(layersOf(own)).some((prefix) => prefix !== own && this.prefixes.has(prefix));
    });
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

  /**
   * Splits a session's batch wherever a write may have to wait. Whether it does depends on the readers, which a follower
   * knows only after a read barrier.
   * @param propose is called at once for each part, in order, and must not reject
   */
  inParts<Write extends { readonly command: Command }>(
    session: string,
    writes: readonly Write[],
    propose: (part: readonly Write[], afterEarlier?: AfterEarlier) => Promise<void>,
  ): void {
    if (!writes.some(({ command }) => maySetOrDelete(command))) return void propose(writes);
    for (const part of split(writes)) {
      const commands = part.map(({ command }) => command);
      const proposal: Promise<void> = propose(part, () => this.admit(session, commands, proposal));
    }
  }

  private admit(session: string, commands: readonly Command[], proposal: Promise<void>): Promise<void> | null {
    const { layersOf } = this;
    const isRead = ({ key }: Mention): boolean => layersOf(namespacePrefixOf(key)).next().done !== true;
    if (!commands.some((command) => mentionsOf(command).some(isRead))) return null;
    const last = this.rounds.get(session);
    const round =
      last === undefined || commands.some((command) => last.written.affects(command, layersOf))
        ? {
            written: new Written(),
            proposals: new Set<Promise<void>>(),
            earlier: last ? Promise.all(last.proposals) : null,
          }
        : last;
    for (const command of commands) round.written.add(command);
    this.rounds.set(session, round);
    round.proposals.add(proposal);
    void proposal.then(() => {
      round.proposals.delete(proposal);
      if (round.proposals.size === 0 && this.rounds.get(session) === round) this.rounds.delete(session);
    });
    return round.earlier && this.inTime(round.earlier);
  }

  private async inTime(earlier: Promise<unknown>): Promise<void> {
    const deadlineMs = this.clock.nowMs() + MAX_QUEUED_MS;
    await earlier;
    if (this.clock.nowMs() >= deadlineMs) throw tooManyChecks();
  }

  private readonly layersOf = (prefix: string): IteratorObject<string> =>
    Iterator.from(this.reader.readers.byView(prefix)).flatMap(([first]) => first?.[1].prefixes ?? []);
}

function split<Write extends { readonly command: Command }>(writes: readonly Write[]): readonly (readonly Write[])[] {
  const parts: Write[][] = [];
  let written: Written | undefined;
  for (const write of writes) {
    if (written === undefined || written.affects(write.command)) {
      written = new Written();
      parts.push([]);
    }
    written.add(write.command);
    parts.at(-1)?.push(write);
  }
  return parts;
}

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
