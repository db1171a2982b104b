import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isSlipOf } from '@latchkey/config/rules';
import { MAX_SYNC_FILES } from '@latchkey/contracts';
import type { ConfigFileFormat } from '@latchkey/sdk';
import { decodeText } from '@latchkey/text';
import { messageOf, usageError } from '../../cli-error.js';
import { readInput, readJsonInput } from '../../arguments/input-file.js';
import { refuseEmptyPath, statOf } from '../../files/path-arguments.js';
import type { Output } from '../../output/output.js';

const FORMATS: Readonly<Record<string, ConfigFileFormat>> = {
  json: 'json',
  jsonc: 'json',
  yaml: 'yaml',
  yml: 'yaml',
  toml: 'toml',
  env: 'env',
  properties: 'properties',
};
const SETTINGS_FILE = new RegExp(`^(.+?)(\\.flagd)?\\.(${Object.keys(FORMATS).join('|')})$`, 'i');
const SCHEMA_FILE = /^(.+)\.schema\.\w+$/i;
/** What file managers, merge tools and people add to the name of a copy. */
const COPY_SUFFIX =
  /(( -)? copy( \d+)?| ?\(\d+\)| \d+|\.(bak|backup|old|orig|example|sample)|_(BACKUP|BASE|LOCAL|REMOTE)_\d+)$/i;
/** Nobody expects these to be synced. */
const NOT_SETTINGS = /^\.(?!env)|^(CODE)?OWNERS$|^README$|\.md$/i;
/** Formats of settings that a sync cannot read, and slips too short for `isSlipOf`. */
const UNREAD_EXTENSION = /^(ini|cfg|conf|config|hcl|xml|props|y[a-z]l|yam[a-z]|y[a-z]ml|ya[a-z]l|js[a-z]n)$/;
const ALLOWED_FALLBACK = /latchkey:[ \t]*allow-fallback[ \t]+(\S+)/g;

export type SettingsFile = {
  readonly namespace: string;
  readonly fileName: string;
  readonly format: ConfigFileFormat;
  readonly content: Uint8Array;
  readonly schema?: Uint8Array;
};

export type SettingsFolder = { readonly files: readonly SettingsFile[]; readonly ignored: readonly string[] };

/** Each file is one namespace, which it is named after. @throws CliError (usage) */
export async function readSettingsFolder(folder: string, output: Output): Promise<SettingsFolder> {
  const [files, schemas, ignored] = [new Map<string, SettingsFile>(), new Map<string, string>(), new Array<string>()];
  const names = namesIn(folder).filter((name) => !NOT_SETTINGS.test(name));
  const stems = new Set(names.map((name) => SETTINGS_FILE.exec(name)?.[1]));
  const isCopy = (stem: string): boolean =>
    COPY_SUFFIX.test(stem) && stems.has(stem.replace(COPY_SUFFIX, '').replace(/\.(flagd)$/i, ''));
  for (const fileName of names) {
    const path = join(folder, fileName);
    const [, namespace, flagd, extension = ''] = SETTINGS_FILE.exec(fileName) ?? [];
    const format = flagd === undefined ? FORMATS[extension.toLowerCase()] : 'flagd';
    const [, described] = SCHEMA_FILE.exec(fileName) ?? [];
    // A broken link is not skipped: reading it gives the error.
    const isOther = fileName.startsWith('.') || statOf(path)?.isFile() === false;
    if (namespace === undefined && !isOther && isMisnamed(fileName))
      throw usageError(
        `${path} would not be read; nothing was changed. End its name in .${Object.keys(FORMATS).join(', .')}, or move it out of the folder`,
      );
    if (namespace === undefined || format === undefined || isOther || isCopy(namespace)) ignored.push(fileName);
    else if (described !== undefined && format !== 'json')
      throw usageError(`${path}: a schema must be JSON, and named ${described}.schema.json`);
    else if (described !== undefined) schemas.set(path, described);
    else if (files.has(namespace))
      throw usageError(
        `${files.get(namespace)?.fileName} and ${fileName} are both for the namespace ${namespace}; keep one`,
      );
    else if (files.size === MAX_SYNC_FILES)
      throw usageError(`${folder} has more than ${MAX_SYNC_FILES} files; split it`);
    else files.set(namespace, { namespace, fileName, format, content: await readInput(path) });
  }
  if (files.size === 0) throw usageError(`${folder} has no file of settings, such as orders.yaml; nothing was changed`);
  for (const [path, namespace] of schemas) {
    const file = files.get(namespace) ?? files.get(namespace.replace(/\.flagd$/i, ''));
    if (file === undefined) throw usageError(`${path} has no file to describe, such as ${namespace}.yaml`);
    if (file.schema !== undefined) throw usageError(`${file.fileName} has two schemas; keep one`);
    files.set(file.namespace, { ...file, schema: Buffer.from(JSON.stringify(await readJsonInput(path, output))) });
  }
  return { files: [...files.values()], ignored };
}

/** Whether a file with no known extension is meant to be synced, unlike a script or a backup. */
function isMisnamed(fileName: string): boolean {
  const name = fileName.toLowerCase().replace(/\s+$|\.txt$/, '');
  if (SETTINGS_FILE.test(name.replace(/[,_-](?=\w+$)/, '.'))) return true;
  const extension = /\.(\w+)$/.exec(name)?.[1] ?? '';
  return UNREAD_EXTENSION.test(extension) || Object.keys(FORMATS).some((known) => isSlipOf(extension, known));
}

function namesIn(folder: string): readonly string[] {
  refuseEmptyPath(folder);
  if (statOf(folder)?.isFile() === true)
    throw usageError(`${folder} is a file; name its folder, in which each file is one namespace`);
  try {
    return readdirSync(folder).sort();
  } catch (error) {
    throw usageError(`cannot read the folder ${folder}: ${messageOf(error)}`);
  }
}

/** The keys that a comment such as `# latchkey: allow-fallback limits/max` names. Call it once a node has accepted the file. */
export function allowedFallbacks({ content }: SettingsFile): readonly string[] {
  return Array.from(decodeText(content).matchAll(ALLOWED_FALLBACK), ([, key = '']) => key);
}
