// Reads a past change of settings from their history.
import type { RecordedChange, RequestOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { key as toKey, type Key, type StateReader } from '@latchkey/state-machine';
import { keysWithHistory } from '../../kv/pages.js';
import { keyIdOf } from '../../cluster/encryption/secret-sealer.js';
import { REENCRYPTION_COMMENT } from '../edits/key-rotation.js';
import { textOfBytes } from '../../wire/key-text.js';
import { type WireError, wireError } from '../../wire/wire-error.js';
import { settingKey } from '../settings/config-command.js';
import { withinNamespace } from '../settings/schema-findings.js';
import type { Snapshot } from '../settings/snapshots.js';

type Request = RequestOf<'configUndo'>;
type Version = ReturnType<StateReader['configHistory']['versions']>[number];

/** How a change affected one setting. */
export type Step = {
  readonly version: Version;
  /** The previous value. Null if the setting did not exist; undefined if that version is no longer kept. */
  readonly before: Uint8Array | null | undefined;
  /**
   * The revision that the setting must still have: that of the last version that only repeats this one, or 0 for a
   * deletion.
   */
  readonly ifRevision: number;
};

/** The steps of the requested revision, or of the last one that changed a value. */
export function* stepsOfChange(reader: StateReader, { namespace, key, revision }: Request): Steps<readonly Step[]> {
  const keys: Iterable<Key> =
    key === undefined ? keysWithHistory(reader, settingKey(namespace)) : [toKey(settingKey(namespace, key))];
  // A change that is applied during the scan would be seen only in part.
  const limit = revision ?? reader.revision;
  let found = { revision: revision ?? 0, steps: new Array<Step>() };
  for (const each of keys) {
    const step = lastStep(reader.configHistory.versions(each), limit);
    if (step !== null && step.version.modRevision > found.revision)
      found = { revision: step.version.modRevision, steps: [] };
    if (step?.version.modRevision === found.revision) found.steps.push(step);
    yield;
  }
  return found.steps;
}

export function lastStep(versions: readonly Version[], limit: number): Step | null {
  const index = versions.findLastIndex((each, at) => each.modRevision <= limit && !repeats(each, versions[at - 1]));
  const version = versions[index];
  if (version === undefined) return null;
  const next = versions.findIndex((each, at) => at > index && !repeats(each, versions[at - 1]));
  const last = versions.at(next === -1 ? -1 : next - 1) ?? version;
  return {
    version,
    before: version.isFirst ? null : versions[index - 1]?.value,
    ifRevision: last.value === null ? 0 : last.modRevision,
  };
}

/**
 * Whether a version only repeats the previous one. Secrets are not decrypted for this, because the result would confirm
 * a guess to a caller who may not see them.
 */
function repeats({ value, comment }: Version, previous: Version | undefined): boolean {
  if (previous === undefined || previous.value === null || value === null) return false;
  const keyId = keyIdOf(value);
  return (keyId !== null && comment === REENCRYPTION_COMMENT + keyId) || Buffer.compare(value, previous.value) === 0;
}

export function recordedChange(reader: StateReader, request: Request, [step]: readonly Step[]): RecordedChange {
  const { namespace, key, revision } = request;
  if (step === undefined) {
    const subject = key === undefined ? `namespace ${namespace}` : `${namespace}/${key}`;
    const when = revision === undefined ? '' : ` at revision ${revision}`;
    const hint = key?.endsWith('/') === true ? '; undo takes one key or a whole namespace, not a prefix' : '';
    throw wireError('NOT_FOUND', `the history has no change of ${subject}${when}${hint}`);
  }
  const { modRevision, updatedAtMs, author, comment } = step.version;
  // A purge leaves no trace of a deleted setting.
  if (key === undefined && modRevision <= reader.configHistory.retentionOf(settingKey(namespace)).sinceRevision)
    throw notKept(
      reader,
      `the history of ${namespace} was cut after revision ${modRevision}, and may lack a part of that change; undo single keys`,
    );
  return { revision: modRevision, updatedAtMs, author: textOfBytes(author), comment: textOfBytes(comment) };
}

export function targetOf(
  reader: StateReader,
  steps: readonly Step[],
  nameOf: (key: Key) => string = withinNamespace,
): Snapshot {
  const target = new Map<string, Uint8Array>();
  for (const { version, before } of steps) {
    const key = withinNamespace(version.key);
    if (before === undefined)
      throw notKept(
        reader,
        `the value of ${nameOf(version.key)} before revision ${version.modRevision} is no longer kept`,
      );
    if (before !== null) target.set(key, before);
  }
  return target;
}

export const notKept = ({ compactRevision }: StateReader, message: string): WireError =>
  wireError('COMPACTED', message, { compactRevision });

export const hasChangedSince = (reader: StateReader, { version, ifRevision }: Step): boolean =>
  (reader.get(version.key)?.modRevision ?? 0) !== ifRevision;

export function overtaken({ revision }: RecordedChange, step: Step | undefined): WireError {
  const subject = step === undefined ? 'a setting' : withinNamespace(step.version.key);
  return wireError('REVISION_MISMATCH', `${subject} has changed since revision ${revision}; nothing was undone`);
}
