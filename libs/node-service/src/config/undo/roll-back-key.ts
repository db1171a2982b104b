import {
  InvalidRequest,
  parseRequest,
  type ConfigDiffResult,
  type RequestOf,
  type ResultOf,
} from '@latchkey/contracts';
import { schedulerOf } from '@latchkey/scheduler';
import {
  isSecretValue,
  isSyncComment,
  key as toKey,
  type Command,
  type CommandOrigin,
  type Key,
  type StateReader,
} from '@latchkey/state-machine';
import { errorOfRefused, usedBefore } from '../../wire/recalled-outcome.js';
import { wireError, WireError } from '../../wire/wire-error.js';
import { asUndoOf, settingKey } from '../settings/config-command.js';
import { untilUndisturbed, type ConfigParts } from '../commit/config-parts.js';
import { submit } from '../planner/submit.js';
import { checkRollbackScope } from './rollback-scope.js';
import { isConditionalSetting, settingCommandOf, settingResult } from '../edits/set-setting.js';
import { settingAt } from './setting-at.js';
import { differences, type Snapshot } from '../settings/snapshots.js';
import { refuseHalfRollback } from './rest-of-commit.js';
import type { RunCall } from '../../call/call.js';
import { unchangedNote } from '../secrets/keep-secrets.js';
import { restorable } from '../secrets/past-secrets.js';

/**
 * Writes what one setting was at a revision as a new version, or deletes it if it did not exist then. Unlike the rollback of a
 * namespace, it writes even if the value is the same, and counts values on a lease.
 * @throws WireError, ReplicaError
 */
export async function rollBackKey(
  parts: ConfigParts,
  request: RequestOf<'configRollback'> & { readonly key: string },
  call: RunCall,
): Promise<ConfigDiffResult> {
  const [{ reader }, { origin }] = [parts, call];
  const {
    toRevision: targetRevision,
    mustExist = false,
    dryRun,
    check,
    strict: _strict,
    partial: _partial,
    timeoutMs: _timeoutMs,
    rollout,
    ...fields
  } = request;
  const key = toKey(settingKey(request.namespace, request.key));
  const valueAt = (revision: number): Promise<Snapshot> => settingAt(parts, request, revision, mustExist);
  const { revision } = reader;
  const [earlier, current] = await Promise.all([valueAt(targetRevision), valueAt(revision)]);
  const { target, notes: spared } = await schedulerOf(parts.clock).share(restorable(parts, request, current, earlier));
  const [value, plain] = [target.get(request.key) ?? null, earlier.get(request.key)];
  // Encrypted on its way to the log, so that a repeat is recognised.
  const isSealed = value !== null && plain !== undefined && isSecretValue(value) && !isSecretValue(plain);
  if (value === null && mustExist)
    throw wireError('KEY_NOT_FOUND', `the key did not exist at revision ${targetRevision}`);
  const secretsBelow = await schedulerOf(parts.clock).share(checkRollbackScope(reader, request, earlier.size === 0));
  const write = {
    ...fields,
    value,
    ...(rollout !== undefined || check === true || needsChange(reader, key, origin) ? { secret: false } : {}),
    ...(isSealed && { value: plain, secret: true }),
  };
  const checked = parseRequest({ ...write, op: 'configSet' }, parts.limits);
  if (checked instanceof InvalidRequest) throw new WireError(checked.body);
  const changes = differences(current, target);
  // Dropping a hand edit is a step towards an undo of all.
  if (isSyncComment(reader.configHistory.versions(key).at(-1)?.comment ?? ''))
    await schedulerOf(parts.clock).share(refuseHalfRollback(reader, request, changes, call.guard.may));
  const command = asUndoOf(settingCommandOf(write), targetRevision);
  const writes = [{ key: request.key, value }];
  const store = async (): Promise<ConfigDiffResult> => {
    const written = await commitWrite(parts, { write, command }, origin);
    if (written.deleted === 0) return { revision: written.revision, changes: [] };
    // For a repeated request, report what the first attempt changed, if that can still be read.
    const before = written.revision > revision ? current : await valueAt(written.revision - 1).catch(() => target);
    return { revision: written.revision, changes: differences(before, target) };
  };
  // `secret` has made it a change, if it is to be checked.
  const isEmpty = changes.length === 0 && (rollout !== undefined || dryRun === true);
  const submitted = isEmpty && command.type === 'configChange' ? { ...command, writes: [] } : command;
  const settings = {
    namespace: request.namespace,
    ...(changes.length === 0 ? { writes: [], kept: writes } : { writes }),
  };
  const names = (name: string): boolean => name === request.key;
  const notes = unchangedNote([...new Set([...spared.flatMap(({ keys }) => keys), ...secretsBelow])]);
  const submission = { request, call, settings, changes, notes, command: submitted, store, names };
  return untilUndisturbed(() => submit(parts, submission));
}

/** Whether the rollback needs a `configChange` instead of a plain write. */
function needsChange(reader: StateReader, key: Key, origin: CommandOrigin): boolean {
  // A session may repeat the request on another node, which accepts only the outcome of a change.
  if (origin.type === 'session') return true;
  // The version may be from before the setting became a secret. Decided by the history, so that a repeat is the same command.
  const values = [reader.get(key), ...reader.configHistory.versions(key)].flatMap((version) => version?.value ?? []);
  return values.some(isSecretValue);
}

async function commitWrite(
  { proposer }: ConfigParts,
  { write, command }: { readonly write: RequestOf<'configSet'>; readonly command: Command },
  origin: CommandOrigin,
): Promise<ResultOf<'configSet'>> {
  const [outcome] = (await proposer.propose([command], origin)).outcomes;
  if (outcome === undefined) throw wireError('INTERNAL', 'the rollback had no outcome');
  if (outcome.type === 'refused') throw new WireError(errorOfRefused(outcome, isConditionalSetting(write)));
  const result = settingResult(outcome, write) ?? new WireError(usedBefore(outcome));
  if (result instanceof WireError) throw result;
  return result;
}
