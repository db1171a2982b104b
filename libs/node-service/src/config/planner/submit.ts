import {
  warned,
  type ConfigDiffResult,
  type ConfigNote,
  type ConfigWarning,
  type ReviewOptions,
  type RolloutPlan,
} from '@latchkey/contracts';
import { schedulerOf } from '@latchkey/scheduler';
import { key as toKey, type ChangeCommand, type Command, type ConfigChangeCommand } from '@latchkey/state-machine';
import { withoutRetry } from '../../auth/principal.js';
import type { RunCall } from '../../call/call.js';
import { askInstances } from '../rollouts/ask-instances.js';
import { rolloutCommandOf, startRollout } from '../rollouts/start-rollout.js';
import { textOfBytes } from '../../wire/key-text.js';
import { wireError } from '../../wire/wire-error.js';
import { changeCommandOf, NO_CHECK, settingKey } from '../settings/config-command.js';
import { commit, type ConfigParts } from '../commit/config-parts.js';
import { changesAt } from '../settings/snapshots.js';
import { Review, type SettingsWrite } from './review.js';
import type { Write } from '../settings/shadows.js';
import { maskedChanges } from '../secrets/masked-changes.js';
import { copiesAfterWrites } from '../secrets/plain-copies.js';

/** A change that has been computed from the present settings. */
type Submission = {
  readonly request: ReviewOptions & { readonly rollout?: RolloutPlan };
  readonly call: RunCall;
  readonly settings: SettingsWrite;
  /** Builds `settings` for other changes: those of a repeated request's first attempt. */
  readonly settingsOf?: (changes: ConfigDiffResult['changes']) => SettingsWrite;
  /** Whether the request decides the value of a key, even if that stays as it is. */
  readonly names: (key: string) => boolean;
  readonly changes: ConfigDiffResult['changes'];
  readonly notes?: readonly ConfigNote[];
  /** The command to propose. It is a `configChange` if the request has `check` or `rollout`. */
  readonly command: Command;
  /** Replaces the command that starts its roll-out. */
  readonly toProposal?: ((command: ChangeCommand) => Promise<ChangeCommand>) | undefined;
  /** Writes it. Null if the state that it was computed from has changed. */
  readonly store: () => Promise<ConfigDiffResult | null>;
};

/** A basis that no namespace can match, so that a change with it is always refused. */
const IMPOSSIBLE_BASIS = { revision: 0, count: Number.MAX_SAFE_INTEGER };

/**
 * Reviews a change, and then rehearses it, rolls it out or stores it, as its request asks.
 * Null if the state that it was computed from has changed.
 * @throws WireError
 */
export async function submit(parts: ConfigParts, submission: Submission): Promise<ConfigDiffResult | null> {
  const result = await reviewAndWrite(parts, submission);
  if (result === null) return null;
  const { namespace, writes } = submission.settings;
  const scheduler = schedulerOf(parts.clock);
  const changes = await scheduler.share(maskedChanges(parts, settingKey(namespace), result.changes));
  const copies = await scheduler.share(
    copiesAfterWrites({ ...parts, namespace, may: submission.call.guard.may }, writes),
  );
  return {
    ...result,
    changes,
    ...warned([], [...(submission.notes ?? []), ...copies]),
  };
}

async function reviewAndWrite(parts: ConfigParts, submission: Submission): Promise<ConfigDiffResult | null> {
  const { request, call, settings, names, changes, command, store } = submission;
  const { strict: isStrict = false, dryRun = false, check = false, rollout } = request;
  const { reader, proposer, clock } = parts;
  const { revision } = reader;
  const startsRollout = rollout !== undefined && settings.writes.length > 0;
  const review = new Review(parts, { ...settings, startsRollout }, call.guard.may, names);
  const warningsIn = async (
    tense: 'foreseen' | 'stored',
    recalled?: SettingsWrite,
  ): Promise<readonly ConfigWarning[]> => schedulerOf(clock).share(review.warnings(tense, recalled));
  const foreseen = isStrict || dryRun ? await warningsIn('foreseen') : [];
  if (dryRun) await proposer.rehearse(command);
  if (check) {
    const { instances, findings } = await askInstances(parts, asChange(command), request, call);
    const warnings = [...foreseen, ...findings];
    const hasFailed = instances.some(({ verdict }) => verdict === 'rejected' || verdict === 'silent');
    return { revision, changes, warnings, instances, accepted: !hasFailed && !(isStrict && warnings.length > 0) };
  }
  if (isStrict && foreseen.length > 0 && (dryRun || !(await isRepeat(parts, submission)))) {
    const message = `nothing was written, because the write is strict: ${foreseen.map((each) => each.message).join('. ')}`;
    throw wireError('STRICT_REFUSED', message, { warnings: foreseen });
  }
  if (dryRun) return { revision, changes, ...warned(foreseen) };
  const result = rollout === undefined ? await store() : await rollOut(parts, submission, rollout);
  if (result === null) return null;
  const recalled = result.changes === changes ? undefined : submission.settingsOf?.(result.changes);
  return { ...result, ...warned(await warningsIn('stored', recalled)) };
}

/**
 * The keys of a running roll-out that a request names, with their present values. Writing them again aborts the roll-out, or undoes
 * a promotion that came first. Otherwise a reverted file would give "no changes", and the reverted value would be stored after it.
 */
export function contestedWrites(
  { reader }: ConfigParts,
  namespace: string,
  names: (key: string) => boolean,
): readonly Write[] {
  const prefix = settingKey(namespace);
  return [...(reader.rollouts.running.get(prefix)?.candidate.keys() ?? [])].flatMap((name) => {
    const { value = null, leaseId = null } = reader.get(toKey(prefix + name)) ?? {};
    const key = textOfBytes(name);
    return leaseId === null && names(key) ? { key, value } : [];
  });
}

async function rollOut(
  parts: ConfigParts,
  { request, call, settings, names, changes, command, toProposal }: Submission,
  plan: RolloutPlan,
): Promise<ConfigDiffResult | null> {
  const { namespace, writes } = settings;
  const contested = writes.length === 0 ? contestedWrites(parts, namespace, names) : [];
  const change = asChange(command);
  const start = rolloutCommandOf(change, plan, { isStrict: request.strict === true });
  const started = await startRollout(parts, toProposal ? await toProposal(start) : start, call.origin);
  if (started === null) return null;
  if (started.rolloutId !== undefined && writes.length === 0) {
    // A repeated request, whose first attempt has been promoted.
    const revision = parts.reader.rollouts.all.get(started.rolloutId)?.revision ?? null;
    return {
      ...started,
      changes: revision === null ? [] : await changesAt(parts, { ...request, namespace }, revision),
    };
  }
  if (started.rolloutId !== undefined || contested.length === 0) return { ...started, changes };
  // The instances run with these values already, so they need no check.
  const restored = changeCommandOf({
    namespace,
    changes: contested.map(({ key, value }) => ({ key, value, secret: false })),
  });
  const outcome = await commit(
    parts,
    { ...change, ...NO_CHECK, prefix: restored.prefix, writes: restored.writes, basis: null },
    withoutRetry(call.origin),
  );
  return outcome && { revision: outcome.revision, changes };
}

/**
 * Whether a request repeats one that was applied. Only the log knows, so this proposes a change that is refused unless
 * it is a repeat.
 */
async function isRepeat(parts: ConfigParts, { request, call, command }: Submission): Promise<boolean> {
  if (call.origin.type === 'none' || command.type !== 'configChange') return false;
  const probe = { ...command, writes: [], basis: IMPOSSIBLE_BASIS };
  const sent = request.rollout === undefined ? probe : rolloutCommandOf(probe, request.rollout, { isStrict: true });
  const [outcome] = (await parts.proposer.propose([sent], call.origin)).outcomes;
  return outcome !== undefined && outcome.type !== 'refused';
}

function asChange(command: Command): ConfigChangeCommand {
  if (command.type !== 'configChange') throw wireError('INTERNAL', 'only a change of settings can be checked');
  return command;
}
