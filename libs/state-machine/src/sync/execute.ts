import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext } from '../apply/apply-context.js';
import { formatDetailList } from '../auth/audit-trail.js';
import { isOverQuota } from '../cluster/quota.js';
import { NAMESPACE_PREFIX, namespacePrefixOf } from '../config/command-types.js';
import { refuseChange, writeSettings } from '../config/config-change.js';
import { isSecretValue } from '../config/secret-marker.js';
import { key as toKey, revision as toRevision } from '../ids.js';
import { MAX_KEY_BYTES } from '../limits.js';
import type { Outcome, Refusal } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { recordPassedCheck } from '../rollouts/passed-check.js';
import { ChangedNames } from '../rollouts/reader-view.js';
import type { RolloutPlan } from '../rollouts/rollout.js';
import { executeStart } from '../rollouts/start.js';
import { auditRollout } from '../rollouts/transitions.js';
import { blocksSync } from './blocked-claims.js';
import { copyOfBase, newClaim, replaceClaim } from './claim-changes.js';
import { claimWrites, type ClaimedWrite } from './claim-writes.js';
import { MIGRATED_STAMP, type Claimant, type SyncStep } from './claims.js';
import type { SyncCommitCommand, SyncedNamespace } from './command-types.js';

type Part = SyncedNamespace & { readonly writes: ClaimedWrite[] };

export function* executeSyncCommit(context: ApplyContext, command: SyncCommitCommand, step?: SyncStep): Steps<Outcome> {
  const { state, actor } = context;
  const parts = partsOf(command);
  if (parts === null) return refusal('MALFORMED');
  if (yield* isOutdated(context, command, parts)) return refusal('BASIS_CHANGED');
  if (command.rollout !== null) return yield* startRollout(context, command, command.rollout, step);
  const refused = refuseChange(state, command) ?? refusePart(context, command, parts);
  if (refused !== null) return refused;
  for (const part of parts) {
    const claimant = { source: command.source, fileName: part.fileName, author: actor?.identity ?? command.author };
    yield* applyMarks(context, part, claimant, command.formerSource);
    yield* claimWrites(context, part.prefix, { ...claimant, ...(step && { step }) }, part.writes);
    state.hash.mixText(part.comment);
    yield* recordCheck(context, command, part);
  }
  const comments = new Map(parts.map(({ prefix, comment }) => [prefix, comment]));
  return yield* writeSettings(context, { ...command, comments });
}

function* recordCheck(context: ApplyContext, command: SyncCommitCommand, { prefix, comment, writes }: Part): Steps {
  const { author, checkTimeoutMs: timeoutMs } = command;
  if (timeoutMs === undefined || writes.length === 0 || context.state.rollouts.running.has(prefix)) return;
  const candidate = new Map(writes.map(({ name, value }) => [name, value]));
  yield* recordPassedCheck(context, { prefix, author, comment, timeoutMs }, candidate);
}

/** Null if the command reaches beyond the namespaces for which it was authorized. */
function partsOf({ namespaces, prefix, writes }: SyncCommitCommand): readonly Part[] | null {
  const parts = new Map(namespaces.map((each): [string, Part] => [each.prefix, { ...each, writes: [] }]));
  const isValid = (each: SyncedNamespace): boolean =>
    NAMESPACE_PREFIX.test(each.prefix) &&
    each.marks.every(({ name }) => each.prefix.length + name.length <= MAX_KEY_BYTES);
  if (parts.size < namespaces.length || !namespaces.every(isValid)) return null;
  for (const { name, value, stamp } of writes) {
    const key = prefix + name;
    const part = parts.get(namespacePrefixOf(key));
    if (part === undefined) return null;
    part.writes.push({ name: key.slice(part.prefix.length), value, stamp });
  }
  return [...parts.values()];
}

/** A write to an unrelated key does not count, so that a busy namespace cannot starve a sync. */
function* isOutdated(
  { state, pace }: ApplyContext,
  command: SyncCommitCommand,
  parts: readonly Part[],
): Steps<boolean> {
  const { configHistory, syncRecords, keySpace } = state;
  const { layers, checkedRevision } = command;
  if (parts.some(({ prefix, serial }) => syncRecords.headOf(prefix).serial !== serial)) return true;
  if (keySpace.revision === checkedRevision) return false;
  const names = new ChangedNames(parts.flatMap(({ writes, marks }) => [...writes, ...marks].map(({ name }) => name)));
  for (const prefix of [...parts.map((each) => each.prefix), ...layers]) {
    // A purge may have removed the trace of a deletion.
    if (configHistory.retentionOf(prefix).sinceRevision > checkedRevision) return true;
    for (const key of configHistory.keys(prefix)) {
      if (pace.isDue()) yield;
      const { modRevision = 0, value = null } = configHistory.latest(key) ?? {};
      if (modRevision <= checkedRevision) continue;
      // A new secret can make other keys of a file secrets too.
      if (value !== null && isSecretValue(value)) return true;
      if (names.touches({ path: key.slice(prefix.length), isLayered: true })) return true;
    }
  }
  return false;
}

function refusePart(
  { state, behaviour }: ApplyContext,
  { source, formerSource }: SyncCommitCommand,
  parts: readonly Part[],
): Refusal | null {
  for (const { prefix, writes, marks } of parts) {
    const running = state.rollouts.running.get(prefix);
    if (
      running !== undefined &&
      blocksSync(running, behaviour, { source, names: writes.map(({ name }) => name), marks })
    )
      return refusal('ROLLOUT_RUNNING', toRevision(running.rollout.id));
    const addsClaim = marks.some(({ name, action }) => {
      const owners = state.syncRecords.claimsOf(prefix + name).map((claim) => claim.source);
      return action === 'adopt' && owners.length > 0 && !owners.includes(source) && !owners.includes(formerSource);
    });
    if (addsClaim && isOverQuota(state)) return refusal('QUOTA_EXCEEDED');
  }
  return null;
}

function* startRollout(
  context: ApplyContext,
  command: SyncCommitCommand,
  plan: RolloutPlan,
  step?: SyncStep,
): Steps<Outcome> {
  const { namespaces, source, prefix, writes } = command;
  const [only] = namespaces;
  if (namespaces.length > 1 || only?.prefix !== prefix || only.marks.length > 0) return refusal('MALFORMED');
  const options = { plan, comment: only.comment, isPlan: false, isStrict: false, ifRunning: true };
  const sync = { source, fileName: only.fileName, stamps: writes.map(({ stamp = MIGRATED_STAMP }) => stamp) };
  return yield* executeStart(
    context,
    { ...command, ...options, type: 'checkStart' },
    { ...sync, ...(step && { step }) },
  );
}

function* applyMarks(context: ApplyContext, part: Part, claimant: Claimant, formerSource: string): Steps {
  const { state, pace } = context;
  const { syncRecords, keySpace, hash } = state;
  const { prefix, marks } = part;
  if (marks.length === 0) return;
  const head = syncRecords.headOf(prefix);
  let { revision } = head;
  for (const { name, action, stamp, base } of marks) {
    if (pace.isDue()) yield;
    const key = toKey(prefix + name);
    if (action === 'release') replaceClaim(state, key, claimant.source, null);
    else if (action === 'adopt') {
      const claim = newClaim(claimant, stamp, base === null ? (keySpace.get(key)?.modRevision ?? 0) : 0);
      replaceClaim(state, key, claimant.source, { ...claim, base: copyOfBase(state, key, base) });
      revision = Math.max(revision, claim.revision);
    } else {
      const claimOf = (source: string) => syncRecords.claimsOf(key).find((each) => each.source === source);
      const claim = claimOf(claimant.source) ?? claimOf(formerSource);
      replaceClaim(state, key, formerSource, null);
      if (claim !== undefined) replaceClaim(state, key, claimant.source, { ...claim, ...claimant });
    }
  }
  syncRecords.setHead(prefix, { ...head, revision }, hash);
  auditRollout(context, part, 'config.change', formatDetailList(marks.map(({ action, name }) => `${action} ${name}`)));
}
