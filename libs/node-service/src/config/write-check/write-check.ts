import { MAX_WRITE_WAIT_MS, type ConfigNote } from '@latchkey/contracts';
import { schedulerOf } from '@latchkey/scheduler';
import { audienceFor, namesOf, type Command, type CommandOrigin, type Reader } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { lastInstanceOf } from '../../wire/wire-instance.js';
import { shownReason } from '../readers/shown-reason.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { wireError, type WireError } from '../../wire/wire-error.js';
import { skippedCheckOf, undoneRevisionOf } from '../settings/config-command.js';
import { warningAbout } from '../settings/warning-text.js';
import { alteredValues } from './altered-values.js';
import { CheckQueue } from './check-queue.js';
import type { ConcurrentWrites } from './concurrent-writes.js';
import { hiddenWrites } from './hidden-writes.js';
import { intendedWrites, maySetOrDelete, type Layers } from './intended-writes.js';
import { jointGroups, partsOf } from './joint-writes.js';
import { firstRejection, pollReaders, type PollParts, type Reply } from './poll-readers.js';
import { viewsOf } from './reader-kinds.js';
import { paddedKeys, slippedKeys, slippedNamespace } from './slipped-keys.js';

/** Only ever the reason of a refusal, and never a warning. */
const REJECTED = 'REJECTED';

type Parts = PollParts & {
  readonly concurrent: ConcurrentWrites;
  readonly mayOf: (origin: CommandOrigin) => Guard['may'];
  readonly onChecked: (origin: CommandOrigin) => void;
};
type Refusals = readonly (WireError | null)[];
/** `isAsked`: a check or roll-out of its own asks every reader. `mayBeHidden`: the caller judges that. */
type Terms = {
  readonly proposal: object;
  readonly origin: CommandOrigin;
  readonly may: Guard['may'];
  /** How long the readers have, once it is the write's turn. */
  readonly waitMs: number;
  readonly isAsked: boolean;
  /** Its own check also refuses every unused key. */
  readonly isStrict?: boolean;
  readonly mayBeHidden?: boolean;
  readonly undoneRevision?: number;
  readonly isSync?: boolean;
  /** The start of its roll-out was judged in full. Only the readers may have changed their minds. */
  readonly isPromotion?: boolean;
};

type SharedTerms = Pick<Terms, 'proposal' | 'origin' | 'may' | 'waitMs'>;

/** The error of a write that `force` would let through. */
export function refusalOf(warnings: readonly ConfigNote[]): WireError {
  const reasons = warnings.map(({ message }) => message).join('. ');
  const message = `nothing was written: ${reasons}${reasons.endsWith('?') ? '' : '.'} To write it anyway, use --force (force: true)`;
  return wireError('STRICT_REFUSED', message, { warnings, canForce: true });
}

/**
 * Stands before every write of settings, whichever operation it came by. It refuses one that a running reader rejects, that no
 * reader would see, or whose text has been altered. Silence is no objection.
 */
export class WriteCheck {
  private readonly queue: CheckQueue;

  constructor(private readonly parts: Parts) {
    this.queue = new CheckQueue(parts.clock);
  }

  /**
   * Gives the refusal of each command, or null. Synchronous if nobody reads what they write. Call it after a read barrier.
   * @param proposal must be passed to `ConcurrentWrites.ended` afterwards
   */
  refusals(
    commands: readonly (Command | null)[],
    origin: CommandOrigin,
    proposal: object,
  ): Refusals | Promise<Refusals> {
    const { reader, mayOf } = this.parts;
    const due = commands.map((each) => (each !== null && isChecked(each) ? each : null));
    const all = due.filter((each) => each !== null);
    if (all.length === 0) return [];
    const [layers, may] = [intendedWrites(reader, all), mayOf(origin)];
    return this.viewsOf(layers).length === 0 && this.ownObjections(layers, may).length === 0
      ? []
      : this.judgeAll(due, { proposal, origin, may });
  }

  private async judgeAll(commands: readonly (Command | null)[], terms: Omit<SharedTerms, 'waitMs'>): Promise<Refusals> {
    const all = commands.filter((each) => each !== null);
    const shared = { ...terms, waitMs: Math.min(...all.map(waitOf)) };
    const refusals = (await this.judgeGroups(jointGroups(this.parts.reader, all), shared)).values();
    return commands.map((each) => each && (refusals.next().value ?? null));
  }

  private async judgeGroups(groups: readonly (readonly Command[])[], shared: SharedTerms): Promise<Refusals> {
    const judging = groups.map((group) => this.judgeGroup(group, shared));
    // A failure ends the proposal. A write that got its turn after that would count as unstored for good.
    await Promise.allSettled(judging);
    return (await Promise.all(judging)).flat();
  }

  /** A burst of writes costs the readers one question, if all is well. Otherwise its parts are judged, to find those at fault. */
  private async judgeGroup(group: readonly Command[], shared: SharedTerms): Promise<Refusals> {
    const { reader, onChecked } = this.parts;
    const [[first, second], layers] = [group, intendedWrites(reader, group)];
    const refusal = await this.queue.run([...layers.keys()].join(), async (onPolled) => {
      if (first !== undefined && second === undefined)
        return this.judgeNow(layers, { ...shared, ...roleOf(first) }, onPolled);
      // The others must be valid without a write that is refused as hidden.
      const hidden = await Promise.all(
        group.map((each) => this.judgeEffect(intendedWrites(reader, [each]), { ...shared, ...roleOf(each) })),
      );
      return hidden.find(Boolean) ?? this.judgeNow(layers, { ...shared, isAsked: false, mayBeHidden: true }, onPolled);
    });
    onChecked(shared.origin);
    return refusal === null || second === undefined
      ? group.map(() => refusal)
      : this.judgeGroups(partsOf(group), shared);
  }

  private async judgeNow(
    layers: Layers,
    {
      proposal,
      may,
      waitMs,
      isAsked,
      isStrict = false,
      isSync = false,
      isPromotion = false,
      mayBeHidden = false,
      undoneRevision = 0,
    }: Terms,
    onPolled: (wasSilent: boolean) => void,
  ): Promise<WireError | null> {
    const { reader, clock } = this.parts;
    // Nobody has typed a value that comes from the history.
    const own = undoneRevision > 0 || isPromotion ? [] : this.ownObjections(layers, may);
    if (own.length > 0) return refusalOf(own);
    const hidden = mayBeHidden || isPromotion ? null : await this.judgeEffect(layers, { may, undoneRevision, isSync });
    if (hidden !== null || isStrict) return hidden;
    const turn = this.parts.concurrent.turnOf(proposal, layers, this.viewsOf(layers));
    const deadlineMs = clock.nowMs() + waitMs;
    const poll = await pollReaders(this.parts, turn.withOthers(), deadlineMs);
    onPolled(poll.rejection === null && poll.unknown.length > 0 && clock.nowMs() >= deadlineMs);
    if (poll.rejection !== null) return isAsked ? null : refusalOf(this.rejectionBy(poll.rejection, layers, may));
    const slips = isPromotion
      ? []
      : await schedulerOf(clock).share(slippedKeys({ reader, layers, may, isSync }, this.viewsOf(layers), poll));
    if (slips.length > 0) return refusalOf(slips);
    if (isAsked) return null;
    // Only those that have answered, so that a silent one is not awaited twice.
    const readers = poll.accepting.map((each) => each.reader);
    const rejection = await turn.decide((all) => firstRejection(this.parts, readers, all));
    return rejection && refusalOf(this.rejectionBy(rejection, layers, may));
  }

  private async judgeEffect(
    layers: Layers,
    { may, undoneRevision = 0, isSync = false }: Pick<Terms, 'may' | 'undoneRevision' | 'isSync'>,
  ): Promise<WireError | null> {
    const { reader, clock } = this.parts;
    const hidden = await schedulerOf(clock).share(
      hiddenWrites({ reader, layers, may, undoneRevision, isSync }, this.viewsOf(layers)),
    );
    return hidden.length > 0 ? refusalOf(hidden) : null;
  }

  /** Those that need no reader of the written namespaces. */
  private ownObjections(layers: Layers, may: Guard['may']): readonly ConfigNote[] {
    const { reader } = this.parts;
    const scene = { reader, layers, may };
    return [...alteredValues(reader, layers, may), ...paddedKeys(scene), ...slippedNamespace(scene)];
  }

  private viewsOf(layers: Layers): readonly Reader[] {
    return viewsOf(this.parts.reader, layers, this.parts.clock.wallTimeMs());
  }

  private rejectionBy({ reader: view, answer }: Reply, layers: Layers, may: Guard['may']): readonly ConfigNote[] {
    const { reader, clock } = this.parts;
    const { leaseId, credential } = view;
    const actor = reader.auth.isEnabled ? reader.auth.actor(credential, clock.wallTimeMs()) : null;
    const audience = audienceFor(actor, reader.readers.ofSession(leaseId));
    const reason = shownReason(reader, { leaseId, reason: bytesOfText(answer.reason ?? ''), audience }, may);
    const { name = '', host = '', pid = 0 } = lastInstanceOf(reader, leaseId) ?? {};
    const keys = [...layers.values()].flatMap((values) => Array.from(namesOf(values).within(view), textOfBytes));
    return warningAbout(REJECTED, keys, () => `${name} (${host}, pid ${pid}) rejected the change: ${reason}`);
  }
}

/** A sync has asked every instance already, and does not wait twice for a silent one. */
const waitOf = (command: Command): number =>
  Math.min(MAX_WRITE_WAIT_MS, command.type === 'syncCommit' ? (command.checkTimeoutMs ?? Infinity) : Infinity);

/** A plan stores nothing, but that of a folder says whether its sync would be refused. */
const isChecked = (command: Command): boolean =>
  maySetOrDelete(command) &&
  skippedCheckOf(command) === undefined &&
  !(command.type === 'checkStart' && command.isPlan);

function roleOf(command: Command): Omit<Terms, keyof SharedTerms> {
  const isSync = command.type === 'syncStep' || command.type === 'syncCommit' || command.type === 'syncPlan';
  return {
    isAsked: 'plan' in command || ('rollout' in command && command.rollout !== null),
    undoneRevision: undoneRevisionOf(command),
    isSync,
    isPromotion: command.type === 'rolloutEnd',
    isStrict: command.type === 'checkStart' && command.isStrict,
  };
}
