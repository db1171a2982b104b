import { ConfigFileError, formatOfFileName, type Settings } from '@latchkey/config-files';
import { CONFIG_FORMATS, type RequestOf, type ResultOf } from '@latchkey/contracts';
import type { CommandOrigin } from '@latchkey/state-machine';
import { wireError } from '../wire/wire-error.js';
import type { ConfigParts } from './config-parts.js';
import { applyPlan } from './planned-change.js';
import { settingJson } from './setting-json.js';
import { snapshotAt, type Snapshot } from './snapshots.js';

/** @throws WireError */
export async function importFile(
  parts: ConfigParts,
  request: RequestOf<'configImport'>,
  origin: CommandOrigin,
): Promise<ResultOf<'configImport'>> {
  const {
    content: bytes,
    fileName: name = 'file',
    format = formatOfFileName(name),
    documents,
    prune = false,
  } = request;
  if (format === undefined)
    throw wireError(
      'INVALID_ARGUMENT',
      `${name}: the name does not show the format; give one of ${CONFIG_FORMATS.join(', ')}`,
      { field: 'format' },
    );
  const present = settingsOf(await snapshotAt(parts, request, parts.reader.revision));
  const { settings, warnings } = await refusingBadFiles('content', () =>
    parts.files.read({ name, format, bytes, documents }, present),
  );
  // An empty file is more often a failed export than a wish to delete everything.
  if (prune && settings.size === 0 && present.size > 0)
    throw wireError('INVALID_ARGUMENT', `${name}: the file has no settings; refusing to prune the whole namespace`, {
      field: 'content',
    });
  const targetOf = (current: Snapshot): Snapshot => {
    const target = new Map(prune ? [] : current);
    for (const [key, value] of settings) {
      const held = current.get(key);
      target.set(
        key,
        held !== undefined && isSameJson(valueOf(held), value) ? held : Buffer.from(JSON.stringify(value)),
      );
    }
    return target;
  };
  return { ...(await applyPlan(parts, { request, origin, isExact: prune, targetOf })), warnings };
}

/** @throws WireError */
export async function exportFile(
  parts: ConfigParts,
  request: RequestOf<'configExport'>,
): Promise<ResultOf<'configExport'>> {
  const { revision } = parts.reader;
  const settings = settingsOf(await snapshotAt(parts, request, revision));
  return { revision, text: await refusingBadFiles('format', () => parts.files.write(settings, request.format)) };
}

/** What is not JSON is its text, as for every other reader. */
function valueOf(bytes: Uint8Array): unknown {
  const json = settingJson(bytes);
  return json === undefined ? Buffer.from(bytes).toString('utf8') : json;
}

const settingsOf = (snapshot: Snapshot): Settings =>
  new Map(Array.from(snapshot, ([key, bytes]) => [key, valueOf(bytes)]));

/** Ignores the order of an object's keys, which TOML does not keep. */
function isSameJson(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b;
  const members = Object.entries(a);
  const others = new Map(Object.entries(b));
  return (
    Array.isArray(a) === Array.isArray(b) &&
    members.length === others.size &&
    members.every(([name, member]) => isSameJson(member, others.get(name)))
  );
}

async function refusingBadFiles<Result>(field: string, work: () => Result | Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof ConfigFileError ? wireError('INVALID_ARGUMENT', error.message, { field }) : error;
  }
}
