// What the caller of a sync is told about one file.
import {
  SECRET_MASK,
  sourceText,
  takeOverFlag,
  warned,
  type ConfigDiffResult,
  type ConfigNote,
  type HandEdit,
  type ResultOf,
  type WireDifference,
} from '@latchkey/contracts';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import { isSecretValue, isSyncComment, key as toKey, type StateReader } from '@latchkey/state-machine';
import type { RunCall } from '../../call/call.js';
import { keptNotes } from '../secrets/keep-secrets.js';
import { unmarkedSides } from '../secrets/marked-change.js';
import { maskedChanges } from '../secrets/masked-changes.js';
import { hasBecomeSecret } from '../secrets/past-secrets.js';
import { jsonBytes } from '../secrets/secret-fields.js';
import { textOfBytes } from '../../wire/key-text.js';
import { settingKey } from '../settings/config-command.js';
import type { ConfigParts } from '../commit/config-parts.js';
import { authorOf } from '../planner/replaced-values.js';
import { warningAbout } from '../settings/warning-text.js';
import { viewerOf, type Compared } from './compare-file.js';
import { isSame, isSecret } from '../settings/json-values.js';
import { otherAuthors } from './other-authors.js';
import { otherSourceNotes } from './other-sources.js';
import { runningRollout } from './running-rollout.js';
import { vanishedFiles } from './vanished-files.js';

type Result = ResultOf<'configSync'>;

export async function fileResult(
  parts: ConfigParts,
  compared: Compared,
  result: ConfigDiffResult,
  call: RunCall,
): Promise<Result> {
  const { request, secrets, parsed, bases } = compared;
  const { folder } = request;
  const scheduler = schedulerOf(parts.clock);
  const { changes, notes } = await scheduler.run(
    secrets.maskedChanges(result.changes, 'take it out of the file, and use "config set --secret"'),
  );
  const isOther = otherAuthors(parts, compared, call);
  const all = [
    result.notes ?? [],
    notes,
    keptNotes(compared.kept, parsed.imported.secretFieldKeys),
    await schemaNotes(compared),
  ];
  all.push(await scheduler.run(otherSourceNotes(parts.reader, compared, call.guard.may)));
  const search = { source: viewerOf(request).source, author: authorOf(parts, request, call), isOther };
  return {
    ...result,
    changes,
    ...warned([], [...all.flat(), ...ownerNotes(compared), ...baseNotes(compared)]),
    vanished: folder ? await scheduler.run(vanishedFiles(parts.reader, { ...search, folder }, call.guard.may)) : [],
    edits: await scheduler.run(describedEdits(parts, compared)),
    keyCount: parsed.imported.settingCount,
    adoptionCount: new Set([
      ...compared.adopted,
      ...compared.inherited,
      ...compared.edits.flatMap(({ key, state }) => (state === 'dropped' ? key : [])),
    ]).size,
    syncRevision: bases.head.revision,
    running: await scheduler.run(runningRollout(parts.reader, compared, isOther)),
  };
}

function ownerNotes({ foreign, released, adopted, request }: Compared): ConfigNote[] {
  const noteAbout = (code: string, keys: readonly string[], textOf: (key: string) => string | false): ConfigNote[] => {
    const groups = new Map<string, string[]>();
    for (const key of keys) {
      const text = textOf(key);
      if (text !== false && groups.get(text)?.push(key) === undefined) groups.set(text, [key]);
    }
    return [...groups].flatMap(([text, some]) =>
      warningAbout(code, some, (named) => `${request.fileName}: ${named}: ${text}`),
    );
  };
  const shared = (verb: string) => (key: string) => {
    const source = foreign.get(key)?.[0]?.claim.source;
    if (source === undefined) return false;
    const name = textOfBytes(source);
    return `${verb} ${sourceText(name)}, whose file has it too; if this folder replaces that one, sync the key once with ${takeOverFlag(name)}`;
  };
  return [
    ...noteAbout('SHARED', adopted, shared('shared with')),
    ...noteAbout('SHARED', released, shared('stays for')),
  ];
}

const baseNotes = ({ edits, assumed, request }: Compared): readonly ConfigNote[] =>
  warningAbout(
    'BASE_ERASED',
    edits.flatMap(({ key, state }) => (state === 'kept' && assumed.has(key) ? key : [])),
    (named) =>
      `${request.fileName}: ${named}: the last synced value was purged, so the hand edit stays even if the file has changed`,
  );

/**
 * A file's schema cannot be stored: it describes a whole file, and storing one takes the right to reveal secrets. So the plan checks
 * the hand edits against it.
 */
async function schemaNotes({ request, edits, stored, parse }: Compared): Promise<readonly ConfigNote[]> {
  const { fileName, schema, dryRun } = request;
  if (schema === undefined || dryRun !== true) return [];
  const staying = edits
    .filter(({ state }) => state === 'kept' || state === 'extra')
    .map(({ key, stored: field }) => ({ key, value: stored.get(key) ?? field }))
    .filter(({ value }) => !isSecret(value));
  const problem = staying.length === 0 ? undefined : (await parse(staying)).imported.editProblem;
  const message = `a hand edit breaks the schema of ${fileName}: ${problem}`;
  return problem === undefined ? [] : [{ code: 'EDIT_BREAKS_SCHEMA', keys: [], message }];
}

export function lastEditOf(
  reader: StateReader,
  namespace: string,
  key: string,
): Pick<HandEdit<unknown>, 'author' | 'comment' | 'updatedAtMs'> {
  const {
    author = '',
    comment = '',
    updatedAtMs = null,
  } = reader.configHistory.versions(toKey(settingKey(namespace, key))).at(-1) ?? {};
  return { author: textOfBytes(author), comment: textOfBytes(comment), updatedAtMs };
}

/** A claim ends with its key, so only the history has this. */
const wasDeletedBySync = ({ configHistory }: StateReader, namespace: string, key: string): boolean =>
  configHistory.versions(toKey(settingKey(namespace, key))).findLast(({ comment }) => isSyncComment(comment))?.value ===
  null;

/** Adds who made each edit, and masks its values as a diff would. */
function* describedEdits(
  parts: ConfigParts,
  { request: { namespace }, edits: given, secrets, own }: Compared,
): Steps<Result['edits']> {
  const edits = given.map((edit) => ({
    ...edit,
    file: secrets.masked(edit.file),
    ...(own.get(edit.key)?.value === null && { base: null, isBaseErased: true as const }),
  }));
  const masked = (side: 'file' | 'base'): Steps<readonly WireDifference[]> =>
    maskedChanges(
      parts,
      settingKey(namespace),
      edits.map((edit) => ({ key: edit.key, before: edit.stored, after: edit[side] })),
    );
  const [toFile, toBase] = [(yield* masked('file')).map(unmarkedSides), (yield* masked('base')).map(unmarkedSides)];
  const described: HandEdit<Uint8Array>[] = [];
  for (const [index, edit] of edits.entries()) {
    const { before: stored = null, after: file = null } = toFile[index] ?? {};
    const [key, base] = [toKey(settingKey(namespace, edit.key)), toBase[index]?.after ?? null];
    // The diff's mask knows only present secrets.
    const isExposed =
      base !== null &&
      isSame(base, edit.base) &&
      !isSecretValue(base) &&
      hasBecomeSecret(parts, { key, value: base, modRevision: own.get(edit.key)?.claim.revision ?? 0 });
    described.push({
      ...edit,
      stored,
      file,
      base: isExposed ? jsonBytes(SECRET_MASK) : base,
      ...lastEditOf(parts.reader, namespace, edit.key),
      ...(edit.state === 'extra' && wasDeletedBySync(parts.reader, namespace, edit.key) && { undoesDeletion: true }),
    });
    yield;
  }
  return described.sort((one, other) => (one.key < other.key ? -1 : 1));
}
