// Turns comparisons into the command that stores their values and claims.
import { MAX_CHANGE_BYTES, MAX_CHANGE_KEYS } from '@latchkey/contracts';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import {
  CONFIG_PREFIX,
  type ClaimMark,
  type ConfigChangeCommand,
  type Stamp,
  type SyncCommitCommand,
} from '@latchkey/state-machine';
import { withoutRetry } from '../../auth/principal.js';
import type { RunCall } from '../../call/call.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { changeCommandOf, commentOf, settingKey } from '../settings/config-command.js';
import { commit, type ConfigParts } from '../commit/config-parts.js';
import { syncComment } from './comments.js';
import { viewerOf, type Compared } from './compare-file.js';
import { isKind, kindOf, type Kind } from './forms.js';
import { isSame, isSameButForOrder, isSecret, type Value } from '../settings/json-values.js';

/** What a command does in one namespace. */
export type Part = {
  readonly compared: Compared;
  readonly writes: ConfigChangeCommand['writes'];
  readonly marks: readonly ClaimMark[];
};

const NO_STAMP: Stamp = { form: 'file', fingerprint: '', isExclusive: false };

/** @param value what is stored for the key after the sync */
export function formOf(compared: Compared, key: string, value: Value): Stamp['form'] {
  if (value === null) return 'file';
  const given = compared.file.get(key) ?? value;
  if (!isSame(given, value)) return isSameButForOrder(given, value) ? 'unordered' : kindOf(value);
  return adoptedKind(compared, key, value) ?? (compared.parsed.shapedKeys.has(key) ? kindOf(value) : 'file');
}

/** The form that an earlier sync has adopted for a key, which now gets `value`. */
function adoptedKind({ own, foreign, isText, request }: Compared, key: string, value: Value): Kind | null {
  const { claim, value: base = null } = own.get(key) ?? foreign.get(key)?.[0] ?? {};
  const form = claim?.stamp.form;
  if (isKind(form)) return form;
  if (form !== 'unordered' || base === null || isSame(base, value)) return null;
  // Such a claim has no kind, but one that the format cannot express must have been adopted.
  const kind = kindOf(base);
  return (isText === true ? kind !== 'text' : kind === 'map' && request.format !== 'flagd') ? kind : null;
}

const stampOf = (compared: Compared, key: string, value: Value, isExclusive: boolean = false): Stamp => ({
  form: formOf(compared, key, value),
  fingerprint: value === null ? '' : compared.fingerprints.of(key, value),
  isExclusive,
});

/** The changes of claims that come with no change of a value. */
export function* marksOf(compared: Compared): Steps<readonly ClaimMark[]> {
  const { own, stored, file, bases, edits, fingerprints, request } = compared;
  const fileName = bytesOfText(request.fileName);
  const marks: ClaimMark[] = [];
  const mark = (key: string, action: ClaimMark['action'], stamp: Stamp = NO_STAMP, base: Value = null): void =>
    void marks.push({ name: bytesOfText(key), action, stamp, base });
  for (const key of compared.inherited) mark(key, 'inherit');
  for (const key of compared.released) mark(key, 'release');
  for (const key of request.source === undefined ? [...bases.ended, ...bases.doubtful] : [])
    if (!file.has(key)) mark(key, 'release');
  for (const key of compared.equal) {
    const [base, value] = [own.get(key), stored.get(key) ?? null];
    const isRecorded =
      base?.isEdited === false &&
      !base.claim.isPinned &&
      base.claim.fileName === fileName &&
      base.claim.stamp.form === formOf(compared, key, value) &&
      fingerprints.isCurrent(base.claim.stamp.fingerprint);
    if (!isRecorded) mark(key, 'adopt', stampOf(compared, key, value));
    yield 4;
  }
  // The base of such an edit is a field of an object, which the file now splits.
  for (const { key, state, base } of edits)
    if (state === 'kept' && file.has(key) && !own.has(key) && !isSecret(base))
      mark(key, 'adopt', stampOf(compared, key, base), base);
  return marks;
}

/** The writes of all parts. With several namespaces, each name starts with its own. */
export function changeOf(parts: readonly Part[]): ConfigChangeCommand {
  const { namespace = '', author = '', force = false } = parts[0]?.compared.request ?? {};
  const change = changeCommandOf({ namespace, changes: [], author, force });
  if (parts.length <= 1) return { ...change, writes: parts[0]?.writes ?? [] };
  const writes = parts.flatMap(({ compared: { request }, writes: own }) => {
    const folder = bytesOfText(`${request.namespace}/`);
    return own.map((write) => ({ ...write, name: folder + write.name }));
  });
  return { ...change, prefix: CONFIG_PREFIX, writes };
}

/** @param layers the other namespaces that the change was checked against */
export function* commitOf(parts: readonly Part[], layers: readonly string[] = []): Steps<SyncCommitCommand> {
  const stamped: Part[] = [];
  for (const part of parts) {
    const { compared } = part;
    const writes: SyncCommitCommand['writes'][number][] = [];
    for (const write of part.writes) {
      const key = textOfBytes(write.name);
      const isExclusive = compared.foreign.get(key)?.some(({ value }) => !isSame(value, write.value));
      writes.push({ stamp: stampOf(compared, key, write.value, isExclusive), ...write });
      yield 8 + ((write.value?.length ?? 0) >> 6);
    }
    stamped.push({ ...part, writes });
  }
  const { source, former: formerSource } = viewerOf(parts[0]?.compared.request ?? {});
  return {
    ...changeOf(stamped),
    type: 'syncCommit',
    source,
    formerSource,
    namespaces: parts.map(({ compared: { request, bases }, marks }) => ({
      prefix: settingKey(request.namespace),
      fileName: bytesOfText(request.fileName),
      comment: bytesOfText(syncComment(request.fileName, commentOf(request))),
      serial: bases.head.serial,
      marks,
    })),
    layers: layers.map((each) => settingKey(each)),
    checkedRevision: Math.min(...parts.map(({ compared }) => compared.revision)),
    rollout: null,
  };
}

const bytesOfMark = ({ name, base }: ClaimMark): number => name.length + (base?.length ?? 0);

/** Whether the parts are within the limits of one change, which is one log entry. */
export function fitsOneCommand(parts: readonly Part[]): boolean {
  let [count, byteCount] = [0, 0];
  for (const { compared, writes, marks } of parts) {
    const { namespace, fileName, comment } = compared.request;
    count += writes.length + marks.length;
    for (const { name, value } of writes) byteCount += name.length + (value?.length ?? 0);
    for (const mark of marks) byteCount += bytesOfMark(mark);
    if (parts.length > 1)
      byteCount +=
        (writes.length + 1) * Buffer.byteLength(`${namespace}/`) +
        Buffer.byteLength(fileName + syncComment(fileName, comment));
  }
  return count <= MAX_CHANGE_KEYS && byteCount <= MAX_CHANGE_BYTES;
}

/** Stores marks alone, in as many commands as they need. False if the namespace has changed meanwhile. @throws WireError */
export async function commitMarks(
  parts: ConfigParts,
  { compared, marks }: Omit<Part, 'writes'>,
  { origin }: RunCall,
): Promise<boolean> {
  let { serial } = compared.bases.head;
  let rest = marks;
  do {
    let room = MAX_CHANGE_BYTES;
    const some = rest.slice(0, MAX_CHANGE_KEYS).filter((mark) => (room -= bytesOfMark(mark)) >= 0);
    const command = await schedulerOf(parts.clock).run(commitOf([{ compared, writes: [], marks: some }]));
    const namespaces = command.namespaces.map((each) => ({ ...each, serial }));
    if ((await commit(parts, { ...command, namespaces }, withoutRetry(origin))) === null) return false;
    serial += 1;
    rest = rest.slice(some.length);
  } while (rest.length > 0);
  return true;
}
