import { formatOfFileName } from '@latchkey/config/files';
import {
  isSameJson,
  packValues,
  settingJson,
  SECRET_PLACEHOLDER,
  SECRETS_MARK,
  valueAt,
  type ImportedSettings,
  type KeptEdits,
  type PackedSettings,
  type PrefixSchema,
} from '@latchkey/config/jobs';
import {
  CONFIG_FILE_FORMATS,
  SECRET_MASK,
  warned,
  type ChangeContext,
  type ConfigFileFormat,
  type RequestOf,
  type ResultOf,
} from '@latchkey/contracts';
import { eachInSteps, schedulerOf, type Steps } from '@latchkey/scheduler';
import { isSecretValue, key as toKey, prefixRange } from '@latchkey/state-machine';
import type { RunCall } from '../../call/call.js';
import { WireError, wireError } from '../../wire/wire-error.js';
import { settingKey } from '../settings/config-command.js';
import type { ConfigParts } from '../commit/config-parts.js';
import { refusalOf } from '../write-check/write-check.js';
import { outputOf } from '../settings/job-output.js';
import { applyPlan, SHOWN_KEY_CHARACTERS } from '../planner/planned-change.js';
import { replacedNotes } from '../planner/replaced-values.js';
import { withinNamespace } from '../settings/schema-findings.js';
import { refuseUnknownName, snapshotAt, type Snapshot } from '../settings/snapshots.js';
import { FileSecrets } from '../secrets/copies-in-file.js';
import { isBelowSecret, withSecretsSpared } from '../secrets/imported-secrets.js';
import { keepSecrets, keptNotes, nothingKept, type KeptSecrets } from '../secrets/keep-secrets.js';

const PLACEHOLDER_JSON = Buffer.from(JSON.stringify(SECRET_PLACEHOLDER));
const MASK_JSON = Buffer.from(JSON.stringify(SECRET_MASK));
/** A job above these limits counts as large, and is not tried among the quick ones. */
const MAX_SMALL_FILE_BYTES = 256 * 1024;
const MAX_SMALL_NAMESPACE_BYTES = 2 * 1024 * 1024;
const MAX_SMALL_NAMESPACE_KEYS = 20_000;

export type Import = {
  readonly request: RequestOf<'configImport'>;
  readonly mayReveal: boolean;
  /** The file may hold secrets. */
  readonly hidesValues: boolean;
  /** What the file was compared with. */
  readonly stored: Snapshot;
  readonly imported: ImportedSettings;
  readonly shapedKeys: ReadonlySet<string>;
  readonly markedKeys: ReadonlySet<string>;
};

type Reading = {
  /** Given for a sync; see `ConfigFile`. */
  readonly syncedKeys?: readonly string[];
  readonly samples?: readonly (readonly [key: string, value: unknown])[];
  readonly stored: Snapshot;
  readonly call: RunCall;
  readonly schema?: Uint8Array | undefined;
  readonly edits?: KeptEdits | undefined;
};

/** @throws WireError */
export async function importFile(
  parts: ConfigParts,
  request: RequestOf<'configImport'>,
  call: RunCall,
): Promise<ResultOf<'configImport'>> {
  const { fileName: name = 'file', prune = false } = request;
  const { format = formatOfFileName(name) } = request;
  if (format === undefined)
    throw wireError(
      'INVALID_ARGUMENT',
      `${name}: the name does not show the format; give one of ${CONFIG_FILE_FORMATS.join(', ')}`,
      { field: 'format' },
    );
  refuseSettingAbove(parts, request);
  const { revision } = parts.reader;
  const stored = await snapshotAt(parts, request, revision);
  const parsed = await parseFile(parts, { ...request, format, fileName: name }, { stored, call });
  const { imported, hidesValues } = parsed;
  if (request.dryRun !== true || request.check === true) refuseAlterations(request, imported);
  refuseKeysOutside(request, imported.keys);
  if (prune) refusePrunedSiblings(request, imported.keys, stored);
  if (prune && stored.size > 0) refuseEmptyFile(name, imported);
  const names = await schedulerOf(parts.clock).run(namesOf(request, imported));
  let kept = nothingKept();
  let secrets = new FileSecrets();
  const targetOf = async (current: Snapshot): Promise<Snapshot> => {
    const planned = await schedulerOf(parts.clock).run(importTarget(parts, parsed, current));
    ({ kept, secrets } = planned);
    return schedulerOf(parts.clock).run(withSecretsSpared(parsed, current, planned));
  };
  const { warnings = [], ...applied } = await applyPlan(parts, {
    request,
    call,
    isExact: prune,
    targetOf,
    names: (key) => !kept.unchanged.has(key) && names(key),
    mayHoldSecrets: hidesValues,
    fileWarnings: imported.warnings,
  });
  const sentences = warnings.map(({ code, message }) => (code === 'FILE' ? message : `${code}: ${message}`));
  const replaced = await schedulerOf(parts.clock).run(replacedNotes(parts, request, { ...applied, call, revision }));
  const { changes, notes: copies } = await schedulerOf(parts.clock).run(secrets.maskedChanges(applied.changes));
  const notes = [...keptNotes(kept, imported.secretFieldKeys), ...(applied.notes ?? []), ...copies, ...replaced];
  return {
    ...applied,
    changes,
    ...warned([], notes),
    warnings: sentences,
    ...(warnings.length > 0 && { warningDetails: warnings }),
  };
}

/** Reads a file against the settings that decide what its format leaves open. @throws WireError */
export async function parseFile(
  parts: ConfigParts,
  request: RequestOf<'configImport'> & { readonly format: ConfigFileFormat; readonly fileName: string },
  { stored, call, schema, edits, syncedKeys, samples }: Reading,
): Promise<Import> {
  const { namespace, content: bytes, fileName: name, format, documents, depth, prefix, prune = false } = request;
  const { isLarge, secretKeys } = await schedulerOf(parts.clock).run(surveyOf(stored));
  const hidesValues =
    request.secret === true ||
    Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).includes(SECRETS_MARK) ||
    parts.reader.configHistory.secretKeys(settingKey(namespace)).length > 0;
  const result = await parts.jobs.run({
    name: 'importSettings',
    isLarge: isLarge || bytes.length > MAX_SMALL_FILE_BYTES,
    input: async () => ({
      file: { name, format, bytes, documents, depth, prefix, hidesValues, prune, syncedKeys, samples },
      schemas: schemasOf(parts, namespace),
      fileSchema: schema,
      edits,
      ignoresUnchanged: request.strict === true,
      areSecrets: request.secret === true,
      secretKeys,
      current: await packed(parts, stored, (key, value) => {
        const plain = parts.sealer.open(settingKey(namespace, key), value);
        return plain instanceof WireError ? PLACEHOLDER_JSON : plain;
      }),
    }),
  });
  const imported = outputOf(result, {
    field: 'content',
    exceeded: (limit) => `${name}: the file could not be processed within ${limit}; split it`,
  });
  if ('tooLarge' in imported) throw wireError('TOO_LARGE', `changes: ${imported.tooLarge}`, { field: 'changes' });
  const mayReveal = call.guard.may({ permission: 'reveal', range: prefixRange(settingKey(namespace)) });
  return {
    request,
    mayReveal,
    hidesValues,
    stored,
    imported,
    shapedKeys: new Set(imported.shapedKeys),
    markedKeys: new Set(imported.markedKeys),
  };
}

/** @throws WireError */
export function refuseAlterations({ force }: ChangeContext, { alterations = [] }: ImportedSettings): void {
  if (alterations.length > 0 && force !== true)
    throw refusalOf(alterations.map((message) => ({ code: 'FILE', keys: [], message })));
}

/** Refuses to prune with an empty file, which is more often a failed export than a wish to delete everything. */
function refuseEmptyFile(name: string, { settingCount }: ImportedSettings): void {
  if (settingCount === 0)
    throw wireError('INVALID_ARGUMENT', `${name}: the file has no settings; refusing to prune the whole namespace`, {
      field: 'content',
    });
}

/** The keys whose values the import decides. The placeholder of a secret decides nothing. */
function* namesOf(
  { prune = false, prefix = '' }: RequestOf<'configImport'>,
  { keys, values }: ImportedSettings,
): Steps<(key: string) => boolean> {
  const named = new Map<string, boolean>();
  yield* eachInSteps(keys.entries(), ([index, key]) =>
    named.set(key, !PLACEHOLDER_JSON.equals(valueAt(values, index))),
  );
  return (key) => named.get(key) ?? (prune && key.startsWith(prefix));
}

export const schemasOf = ({ reader }: ConfigParts, namespace: string): readonly PrefixSchema[] =>
  reader.configSchemas
    .all()
    .filter(({ prefix, isCandidate }) => !isCandidate && prefix.startsWith(settingKey(namespace)))
    .map(({ prefix, schema }) => ({ prefix: withinNamespace(prefix), schema }));

/**
 * Refuses a prefix that lies inside a setting. That setting's fields would not be matched with the file's keys, and
 * would be stored as plain text if it is a secret.
 */
function refuseSettingAbove({ reader }: ConfigParts, { namespace, prefix = '' }: RequestOf<'configImport'>): void {
  const above = Array.from(prefix.matchAll(/\//g), ({ index }) => prefix.slice(0, index)).find(
    (parent) => reader.get(toKey(settingKey(namespace, parent))) !== null,
  );
  if (above !== undefined)
    throw wireError('INVALID_ARGUMENT', `prefix: it lies inside the setting ${above}; use the prefix ${above}`, {
      field: 'prefix',
    });
}

function refuseKeysOutside(
  { prefix = '', fileName = 'file' }: RequestOf<'configImport'>,
  keys: readonly string[],
): void {
  const outside = keys.find((key) => !key.startsWith(prefix))?.slice(0, SHOWN_KEY_CHARACTERS);
  if (outside !== undefined)
    throw wireError(
      'INVALID_ARGUMENT',
      `${fileName}: the key ${JSON.stringify(outside)} does not start with the prefix ${JSON.stringify(prefix)}; a file has whole keys`,
      { field: 'content' },
    );
}

/**
 * Refuses to prune the siblings of a folder. The prefix `db` also covers `dbx`, which a file with only keys of `db` is
 * unlikely to be meant to delete.
 */
function refusePrunedSiblings(
  { prefix = '' }: RequestOf<'configImport'>,
  keys: readonly string[],
  stored: Snapshot,
): void {
  const isInFolder = (key: string): boolean => key.length === prefix.length || key[prefix.length] === '/';
  if (prefix === '' || prefix.endsWith('/') || !keys.every(isInFolder)) return;
  const sibling = [...stored.keys()].find((key) => !isInFolder(key))?.slice(0, SHOWN_KEY_CHARACTERS);
  if (sibling === undefined || keys.length === 0) return;
  const message = `prefix: pruning would also delete ${JSON.stringify(sibling)}; for the folder alone, use the prefix ${prefix}/`;
  throw wireError('INVALID_ARGUMENT', message, { field: 'prefix' });
}

export function* importTarget(
  parts: ConfigParts,
  from: Import,
  current: Snapshot,
): Steps<{ readonly target: Snapshot; readonly kept: KeptSecrets; readonly secrets: FileSecrets }> {
  const { namespace } = from.request;
  const writes: { readonly key: string; readonly value: Uint8Array }[] = [];
  const [target, secrets] = [new Map<string, Uint8Array>(), new FileSecrets()];
  if (from.request.prune !== true) yield* eachInSteps(current, ([key, value]) => target.set(key, value));
  yield* eachInSteps(from.imported.replacedKeys, (key) => target.delete(key));
  for (const [index, key] of from.imported.keys.entries()) {
    const value = importedValue(parts, from, current, { key, index });
    if (value !== undefined) target.set(key, value);
    const plain = valueAt(from.imported.values, index);
    if (value !== undefined && !PLACEHOLDER_JSON.equals(plain)) {
      writes.push({ key, value });
      if (isSecretValue(value)) secrets.add(key, plain);
    }
    yield;
  }
  const kept = yield* keepSecrets(parts, settingKey(namespace), writes);
  for (const { key, value, secret } of kept.rewrites.values()) if (secret) secrets.add(key, value);
  for (const { key, value } of secrets.isEmpty ? [] : writes) {
    if (!current.has(key) && secrets.isTwin(key, value)) kept.rewrites.set(key, { key, value, secret: true });
    yield;
  }
  for (const { key, value, secret } of kept.rewrites.values()) {
    // Its write is refused, unless a sync leaves the key alone.
    if (kept.touched.has(key) && !current.has(key) && target.has(key)) continue;
    const [held, wholeKey] = [current.get(key), settingKey(namespace, key)];
    const plain = secret && from.mayReveal && held !== undefined ? parts.sealer.open(wholeKey, held) : held;
    const isSame = plain instanceof Uint8Array && isSameJson(settingJson(plain), settingJson(value));
    if (held !== undefined && isSame) target.set(key, held);
    else target.set(key, secret ? parts.sealer.seal(wholeKey, value) : value);
    yield;
  }
  return { target, kept, secrets };
}

/** What to store for one setting of a file; undefined for nothing. @throws WireError */
function importedValue(
  { sealer }: ConfigParts,
  { request, mayReveal, stored, imported, markedKeys }: Import,
  current: Snapshot,
  { key, index }: { readonly key: string; readonly index: number },
): Uint8Array | undefined {
  const held = current.get(key);
  const plain = valueAt(imported.values, index);
  const sealed = (): Uint8Array => sealer.seal(settingKey(request.namespace, key), plain);
  if (PLACEHOLDER_JSON.equals(plain)) return held;
  const isSecret = request.secret === true || markedKeys.has(key);
  if (held === undefined)
    return isSecret || isBelowSecret(current, key) || imported.secretFieldKeys.includes(key) ? sealed() : plain;
  const isSame = imported.isSame[index] === 1 && Buffer.compare(held, stored.get(key) ?? held) === 0;
  // "No change" would confirm a guess to a caller who may not see the secret.
  if (isSecretValue(held)) return MASK_JSON.equals(plain) || (mayReveal && isSame) ? held : sealed();
  if (isSecret) return sealed();
  return isSame ? held : plain;
}

/** @throws WireError */
export async function exportFile(
  parts: ConfigParts,
  request: RequestOf<'configExport'>,
): Promise<ResultOf<'configExport'>> {
  const { namespace, format, reveal, names } = request;
  if (names !== undefined && format !== 'env')
    throw wireError('INVALID_ARGUMENT', `names: applies only to the format env, not to ${format}`, { field: 'names' });
  const { revision } = parts.reader;
  const stored = await snapshotAt(parts, request, revision);
  // A misspelt prefix must not pass for a backup.
  if (stored.size === 0 && (request.prefix ?? '') !== '')
    throw wireError('NOT_FOUND', `no key of ${namespace} starts with ${JSON.stringify(request.prefix)}`);
  if (stored.size === 0) refuseUnknownName(parts.reader, request);
  const secretOf = (key: string, value: Uint8Array): Uint8Array => {
    const plain = reveal === true ? parts.sealer.open(settingKey(namespace, key), value) : PLACEHOLDER_JSON;
    if (plain instanceof WireError) throw plain;
    return plain;
  };
  const { isLarge, secretKeys } = await schedulerOf(parts.clock).run(surveyOf(stored));
  const revealedKeys = reveal === true ? secretKeys : [];
  const result = await parts.jobs.run({
    name: 'exportSettings',
    isLarge,
    input: async () => ({ settings: await packed(parts, stored, secretOf), format, names, revealedKeys }),
  });
  const file = outputOf(result, {
    field: 'format',
    exceeded: (limit) =>
      `the file could not be written within ${limit}; export as properties, or one key prefix at a time`,
  });
  return { revision, text: Buffer.from(file.buffer, file.byteOffset, file.length).toString() };
}

function* surveyOf(snapshot: Snapshot): Steps<{ readonly isLarge: boolean; readonly secretKeys: readonly string[] }> {
  let byteCount = 0;
  const secretKeys: string[] = [];
  yield* eachInSteps(snapshot, ([key, value]) => {
    byteCount += key.length + value.length;
    if (isSecretValue(value)) secretKeys.push(key);
  });
  return { isLarge: byteCount > MAX_SMALL_NAMESPACE_BYTES || snapshot.size > MAX_SMALL_NAMESPACE_KEYS, secretKeys };
}

async function packed(
  { clock }: ConfigParts,
  snapshot: Snapshot,
  secretOf: (key: string, stored: Uint8Array) => Uint8Array,
): Promise<PackedSettings> {
  function* pack(): Steps<PackedSettings> {
    const values: Uint8Array[] = [];
    for (const [key, value] of snapshot) {
      values.push(isSecretValue(value) ? secretOf(key, value) : value);
      yield;
    }
    return { keys: [...snapshot.keys()], values: packValues(values) };
  }
  return schedulerOf(clock).run(pack());
}
