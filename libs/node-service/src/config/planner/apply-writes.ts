import { createHash } from 'node:crypto';
import { isFolder, keysAbove } from '@latchkey/config/jobs';
import { MAX_CHANGE_KEYS, type RequestOf, type ResultOf, type WireSettingWrite } from '@latchkey/contracts';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import { key as toKey, SECRET_MARKER } from '@latchkey/state-machine';
import { currentKeys } from '../../kv/pages.js';
import type { RunCall } from '../../call/call.js';
import { wireError } from '../../wire/wire-error.js';
import { changeCommandOf, settingKey } from '../settings/config-command.js';
import { commit, untilUndisturbed, type ConfigParts } from '../commit/config-parts.js';
import { withinNamespace } from '../settings/schema-findings.js';
import { differences, snapshotAt } from '../settings/snapshots.js';
import { contestedWrites, submit } from './submit.js';
import { keepSecrets, keptNotes, refuseTouched, rewritten } from '../secrets/keep-secrets.js';
import { parsedObject, SecretKeys } from '../secrets/secret-fields.js';
import { checkSize } from '../secrets/secret-writes.js';

type Request = RequestOf<'configApply'>;

/** Stands for the value of a secret in the result. */
const MASKED = Buffer.from(SECRET_MARKER);

/** Applies a list of writes whose options require reading the settings first. @throws WireError */
export async function applyWrites(
  parts: ConfigParts,
  request: Request,
  call: RunCall,
): Promise<ResultOf<'configApply'>> {
  const { namespace } = request;
  const { reader, clock } = parts;
  const below = (await schedulerOf(clock).run(withKeysBelow(parts, request))).slice(request.changes.length);
  const kept = await schedulerOf(clock).share(keepSecrets(parts, settingKey(namespace), request.changes));
  // A write that was made for older settings is a conflict, whatever else the present ones would refuse in it.
  if (request.dryRun === true || kept.touched.size > 0) checkRevisions(parts, request);
  refuseTouched(kept, (key) => `${namespace}/${key}`);
  for (const key of sparedSecrets(parts, request, below)) kept.unchanged.add(key);
  const deletions = below.filter(({ key }) => !kept.unchanged.has(key));
  const writes = [...rewritten(request.changes, kept), ...deletions];
  const notes = keptNotes(kept);
  const keys = new Set(writes.map(({ key }) => key));
  const current = await snapshotAt(parts, { namespace, keys: [...keys] }, reader.revision);
  const target = new Map(
    writes.flatMap(({ key, value, secret }) => (value === null ? [] : [[key, secret === true ? MASKED : value]])),
  );
  const changes = differences(current, target);
  const command = {
    ...changeCommandOf({ ...request, changes: writes }),
    requestHash: hashOf(parts, request, notes.length + kept.rewrites.size > 0),
  };
  if (notes.length > 0) checkSize(command);
  let changed = changes.length;
  const store = async (): Promise<Pick<ResultOf<'configApply'>, 'revision' | 'changes'> | null> => {
    const outcome = await commit(parts, command, call.origin);
    changed = outcome?.count ?? 0;
    return outcome && { revision: outcome.revision, changes };
  };
  const settings = { namespace, writes };
  const result = await untilUndisturbed(() =>
    submit(parts, { request, call, settings, changes, command, store, notes, names: (key) => keys.has(key) }),
  );
  return { ...result, changed };
}

/**
 * The secrets below a replaced key that stay: those beside a plain object. A new secret replaces them.
 * @throws WireError if they would be lost, or would hide the new value
 */
function sparedSecrets(
  parts: ConfigParts,
  { namespace, changes }: Request,
  below: readonly WireSettingWrite[],
): readonly string[] {
  const secrets = new SecretKeys(parts, settingKey(namespace));
  const replacing = new Map(changes.filter(({ replace }) => replace).map((write) => [write.key, write]));
  return below
    .map(({ key }) => key)
    .filter((key) => {
      const write = secrets.isStored(key)
        ? replacing.get(keysAbove(key).findLast((above) => replacing.has(above)) ?? '')
        : undefined;
      if (write === undefined || (write.secret === true && write.value !== null)) return false;
      if (isFolder(parsedObject(write.value))) return true;
      throw wireError(
        'INVALID_ARGUMENT',
        `replacing ${write.key} would delete the secret ${key}; delete it by its key first`,
        { field: 'replace' },
      );
    });
}

/** Adds a deletion for each key below one that is replaced, also for one that only a running roll-out has. */
function* withKeysBelow(parts: ConfigParts, { namespace, changes }: Request): Steps<readonly WireSettingWrite[]> {
  const writes = new Map<string, WireSettingWrite>(changes.map((write) => [write.key, write]));
  for (const { key, replace } of changes) {
    if (replace !== true) continue;
    const contested = contestedWrites(parts, namespace, (name) => name.startsWith(`${key}/`));
    const add = (name: string): void => {
      if (!writes.has(name)) writes.set(name, { key: name, value: null });
      if (writes.size > MAX_CHANGE_KEYS)
        throw wireError('TOO_LARGE', `changes: with the keys below ${key}, more than the limit of ${MAX_CHANGE_KEYS}`, {
          field: 'changes',
        });
    };
    for (const write of contested) add(write.key);
    for (const below of currentKeys(parts.reader, settingKey(namespace, `${key}/`))) {
      add(withinNamespace(below));
      yield;
    }
    yield;
  }
  return [...writes.values()];
}

/** Checks `ifRevision`, as the state machine does for a real write. @throws WireError */
function checkRevisions({ reader }: ConfigParts, { namespace, changes }: Request): void {
  for (const { key, ifRevision } of changes) {
    const currentRevision = reader.get(toKey(settingKey(namespace, key)))?.modRevision ?? 0;
    if (ifRevision !== undefined && ifRevision !== currentRevision)
      throw wireError('REVISION_MISMATCH', `${key} is at revision ${currentRevision}, not ${ifRevision}`, {
        key,
        currentRevision,
      });
  }
}

/** Identifies a request by what it asked for, because a repeat may find other keys below those that it replaces. */
function hashOf({ sealer }: ConfigParts, { changes, ...request }: Request, keepsSecrets: boolean): string {
  const hash = createHash('sha256').update(JSON.stringify(request));
  for (const { value, ...write } of changes) hash.update(JSON.stringify([write, value?.length])).update(value ?? '');
  return keepsSecrets || changes.some(({ secret }) => secret)
    ? sealer.fingerprint(hash.digest('hex'))
    : hash.digest('hex');
}
