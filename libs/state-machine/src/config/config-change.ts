import type { Steps } from '@latchkey/scheduler/steps';
import { commitRevision, type ApplyContext, type ReplicatedState } from '../apply/apply-context.js';
import { stepsOf } from '../apply/steps.js';
import { queueNeed, readNeed, writeNeed, type Need } from '../auth/needs.js';
import { isOverQuota } from '../cluster/quota.js';
import { key, revision } from '../ids.js';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../limits.js';
import { prefixRange } from '../mvcc/key-range.js';
import type { Outcome, Refusal } from '../outcomes.js';
import { refusal } from '../refusal.js';
import {
  CONFIG_PREFIX,
  namespacePrefixOf,
  type RevisionNote,
  type ConfigChangeCommand,
  type ConfigCommand,
  type SettingsChange,
  type SettingWrite,
} from './command-types.js';
import { isDelayed } from '../locks/queue.js';
import { eraseBases } from '../sync/claim-changes.js';

export const configChanged = ({ keySpace }: ReplicatedState, count: number): Outcome => ({
  type: 'configChanged',
  revision: keySpace.revision,
  count,
});

export function needsOfChange({ prefix, writes, lock, requestHash }: SettingsChange): readonly Need[] {
  // Only an undo of several namespaces has this prefix and a hash, and nodes propose none before cluster version 9.
  const prefixes =
    prefix === CONFIG_PREFIX && requestHash !== ''
      ? new Set(writes.map(({ name }) => namespacePrefixOf(prefix + name)))
      : [prefix];
  const ranges = Array.from(prefixes, (each) => prefixRange(each));
  const needs = ranges.map(writeNeed);
  if (requestHash !== '' || writes.some(({ expectedModRevision }) => expectedModRevision !== null))
    needs.push(...ranges.map(readNeed));
  if (lock !== null) needs.push(queueNeed('read', 'locks', lock.name));
  return needs;
}

export function* executeConfigChange(context: ApplyContext, command: ConfigChangeCommand): Steps<Outcome> {
  return refuseChange(context.state, command) ?? (yield* writeSettings(context, command));
}

type Writes = RevisionNote & {
  readonly prefix: string;
  readonly writes: readonly Pick<SettingWrite, 'name' | 'value'>[];
};

/** Commits the writes under one revision, without any check. */
export function* writeSettings(context: ApplyContext, command: Writes): Steps<Outcome> {
  const { state, proposedAtMs, pace } = context;
  if (pace.isDue(command.writes.length)) yield;
  let count = command.writes.length;
  for (const { name, value } of command.writes) {
    if (pace.isDue()) yield;
    const target = key(command.prefix + name);
    if (value !== null) state.keySpace.put(target, { content: value, leaseId: null }, proposedAtMs);
    else if (state.keySpace.delete(target, proposedAtMs) === null) count -= 1;
  }
  state.hash.mixText(command.author);
  state.hash.mixText(command.comment);
  yield* stepsOf(commitRevision(context, command));
  return configChanged(state, count);
}

/** Purges history, or sets how much of it a namespace keeps. The outcome counts the versions that were dropped. */
export function* executeHistoryTrim(
  { state, pace }: ApplyContext,
  command: Extract<ConfigCommand, { readonly type: 'configPurge' | 'configRetention' }>,
): Steps<Outcome> {
  const { configHistory: history, keySpace, hash } = state;
  const { prefix } = command;
  const isPurge = command.type === 'configPurge';
  const { keptVersions } = isPurge ? history.retentionOf(prefix) : command;
  if (!prefix.startsWith(CONFIG_PREFIX) || keptVersions < 1) return refusal('MALFORMED');
  history.setRetention(prefix, { keptVersions, sinceRevision: keySpace.revision });
  let count = 0;
  for (const each of isPurge && command.name !== '' ? [key(prefix + command.name)] : history.keys(prefix)) {
    const dropped = history.trim(each, isPurge ? Number(keySpace.get(each) !== null) : keptVersions);
    count += dropped;
    if (pace.isDue(1 + dropped)) yield;
  }
  for (const each of isPurge ? state.syncRecords.keysWithCopy(prefix) : []) {
    if (command.type === 'configPurge' && (command.name === '' || each === prefix + command.name))
      eraseBases(state, each);
    if (pace.isDue()) yield;
  }
  if (isPurge) state.rollouts.forgetTried(prefix, command.name);
  hash.mixText(prefix);
  hash.mixNumber(keptVersions);
  hash.mixNumber(count);
  return configChanged(state, count);
}

export function refuseChange(state: ReplicatedState, { prefix, writes, lock, basis }: SettingsChange): Refusal | null {
  if (!prefix.startsWith(CONFIG_PREFIX)) return refusal('MALFORMED');
  const written = new Set(writes.map(({ name }) => prefix + name));
  if (written.size < writes.length) return refusal('DUPLICATE_KEY');
  if (lock !== null && !isHeld(state, lock)) return refusal('LOCK_NOT_HELD');
  for (const { name, value, expectedModRevision } of writes) {
    if (prefix.length + name.length > MAX_KEY_BYTES || (value?.length ?? 0) > MAX_VALUE_BYTES)
      return refusal('TOO_LARGE');
    const current = state.keySpace.get(key(prefix + name))?.modRevision ?? revision(0);
    if (expectedModRevision !== null && expectedModRevision !== current) return refusal('REVISION_MISMATCH', current);
  }
  if (basis !== null) {
    const query = { range: prefixRange(prefix), limit: 0, keysOnly: false };
    // Counting is cheap, and spares a probe with an impossible basis the scan of its whole namespace.
    if (state.keySpace.rangeNow({ ...query, limit: 1 }).count < basis.count) return refusal('BASIS_CHANGED');
    const { records } = state.keySpace.rangeNow(query);
    const others = records.filter((record) => record.leaseId === null && !written.has(record.key));
    if (others.length !== basis.count || others.some(({ modRevision }) => modRevision > basis.revision))
      return refusal('BASIS_CHANGED');
  }
  return isOverQuota(state) && writes.some(({ value }) => value !== null) ? refusal('QUOTA_EXCEEDED') : null;
}

export function isHeld(
  { queues }: ReplicatedState,
  { name, fencingToken }: NonNullable<ConfigChangeCommand['lock']>,
): boolean {
  const holders = queues.queue('locks', name)?.holders() ?? [];
  return holders.some((holder) => holder.record.createRevision === fencingToken && !isDelayed(holder));
}
