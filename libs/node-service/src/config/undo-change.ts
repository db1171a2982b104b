import type { RecordedChange, RequestOf, ResultOf } from '@latchkey/contracts';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import { key as toKey, type Key, type StateReader } from '@latchkey/state-machine';
import { keysWithHistory } from '../kv/pages.js';
import type { RunCall } from '../requests/handler.js';
import { keyIdOf } from '../secrets/secret-sealer.js';
import { REENCRYPTION_COMMENT } from '../secrets/key-rotation.js';
import { textOfBytes } from '../wire/key-text.js';
import { WireError, wireError } from '../wire/wire-error.js';
import { settingKey } from './config-command.js';
import type { ConfigParts } from './config-parts.js';
import { applyPlan } from './planner/planned-change.js';
import { withinNamespace } from './schema-checker.js';
import type { Snapshot } from './snapshots.js';

type Request = RequestOf<'configUndo'>;
type Version = ReturnType<StateReader['configHistory']['versions']>[number];

/** How a change affected one setting. */
type Step = {
  readonly version: Version;
  /** The previous value. Null if the setting did not exist; undefined if that version is no longer kept. */
  readonly before: Uint8Array | null | undefined;
  /**
   * The revision that the setting must still have: that of the last version that only repeats this one, or 0 for a
   * deletion.
   */
  readonly ifRevision: number;
};

/**
 * Restores what one change replaced. The state machine checks that those settings are unchanged, so a concurrent write is never lost,
 * and a repeated request gets the outcome of its first attempt.
 * @throws WireError
 */
export async function undoChange(parts: ConfigParts, request: Request, call: RunCall): Promise<ResultOf<'configUndo'>> {
  const { reader, clock } = parts;
  const steps = await schedulerOf(clock).run(stepsOfChange(reader, request));
  const undone = recordedChange(reader, request, steps);
  const target = targetOf(reader, steps);
  const ifRevisions = new Map(steps.map(({ version, ifRevision }) => [withinNamespace(version.key), ifRevision]));
  const changedSince = (): Step | undefined =>
    steps.find(({ version, ifRevision }) => (reader.get(version.key)?.modRevision ?? 0) !== ifRevision);
  if (request.dryRun === true && changedSince() !== undefined) throw overtaken(undone, changedSince());
  try {
    const planned = {
      ...request,
      comment: request.comment ?? `undo of revision ${undone.revision}`,
      keys: [...ifRevisions.keys()],
    };
    const plan = {
      request: planned,
      call,
      isExact: false,
      targetOf: () => target,
      ifRevisions,
      names: (key: string) => ifRevisions.has(key),
    };
    return { ...(await applyPlan(parts, plan)), undone };
  } catch (error) {
    throw error instanceof WireError && error.body.code === 'REVISION_MISMATCH'
      ? overtaken(undone, changedSince())
      : error;
  }
}

/** The steps of the requested revision, or of the last one that changed a value. */
function* stepsOfChange(reader: StateReader, { namespace, key, revision }: Request): Steps<readonly Step[]> {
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

function lastStep(versions: readonly Version[], limit: number): Step | null {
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

function recordedChange(reader: StateReader, request: Request, [step]: readonly Step[]): RecordedChange {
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

function targetOf(reader: StateReader, steps: readonly Step[]): Snapshot {
  const target = new Map<string, Uint8Array>();
  for (const { version, before } of steps) {
    const key = withinNamespace(version.key);
    if (before === undefined)
      throw notKept(reader, `the value of ${key} before revision ${version.modRevision} is no longer kept`);
    if (before !== null) target.set(key, before);
  }
  return target;
}

const notKept = ({ compactRevision }: StateReader, message: string): WireError =>
  wireError('COMPACTED', message, { compactRevision });

function overtaken({ revision }: RecordedChange, step: Step | undefined): WireError {
  const subject = step === undefined ? 'a setting' : withinNamespace(step.version.key);
  return wireError('REVISION_MISMATCH', `${subject} has changed since revision ${revision}; nothing was undone`);
}
