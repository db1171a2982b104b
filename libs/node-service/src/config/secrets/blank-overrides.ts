import { isFolder } from '@latchkey/config/jobs';
import type { Steps } from '@latchkey/scheduler';
import { ChangedNames, CONFIG_PREFIX, isChangeCommand, settingValuesOf, type Command } from '@latchkey/state-machine';
import { parsed } from '../settings/shadows.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { wireError } from '../../wire/wire-error.js';
import { SecretKeys, type SecretParts } from './secret-fields.js';
import { settingPath } from '../../cluster/encryption/secret-sealer.js';

const BLANK = /^(\$\{.*\})?$/;
const MAX_DEPTH = 16;

/**
 * Refuses a new key whose empty text or `${NAME}` a running reader would get in place of the secret of an earlier layer.
 * @throws WireError
 */
export function* refuseBlankOverrides(parts: SecretParts, command: Command): Steps {
  // A sync refuses every value that hides a secret, and has its own flag for one that is meant.
  if (command.type.startsWith('sync')) return;
  let meant: ReadonlySet<string> | undefined;
  for (const { key, value } of settingValuesOf(command)) {
    const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
    if (!bytes.includes('""') && !bytes.includes('"${')) continue;
    yield;
    meant ??= new Set(plainOnRequest(command));
    const prefix = key.slice(0, key.indexOf('/', CONFIG_PREFIX.length) + 1);
    const name = textOfBytes(key.slice(prefix.length));
    if (meant.has(key) || new SecretKeys(parts, prefix).valueAt(name) !== undefined) continue;
    const hidden = yield* hiddenSecret(parts, prefix, name, value);
    if (hidden !== undefined)
      throw wireError(
        'INVALID_ARGUMENT',
        `${settingPath(key)} would hide the secret ${hidden} of an earlier layer with an empty text or an unexpanded variable. Leave it out, or if that is meant, write it with --secret (secret: true), or with --no-secret (secret: false) to store plain text`,
        { field: 'value' },
      );
  }
}

const plainOnRequest = (command: Command): readonly string[] =>
  isChangeCommand(command)
    ? command.writes.flatMap(({ name, replacesSecret }) => (replacesSecret === true ? command.prefix + name : []))
    : [];

function* hiddenSecret(parts: SecretParts, prefix: string, name: string, value: Uint8Array): Steps<string | undefined> {
  const views = [...parts.reader.readers.byView(prefix)].flatMap(([first]) => first?.[1] ?? []);
  if (views.every(({ prefixes }) => prefixes[0] === prefix)) return undefined;
  for (const path of blankPaths(name, parsed(value))) {
    const names = new ChangedNames([bytesOfText(path)]);
    for (const view of views.filter((each) => names.touches(each)))
      for (const layer of view.prefixes.slice(0, view.prefixes.lastIndexOf(prefix))) {
        const secrets = new SecretKeys(parts, layer);
        const holder = secrets.holderOf(path);
        if (holder !== undefined && secrets.isStored(holder)) return path;
        yield;
      }
    yield;
  }
  return undefined;
}

function* blankPaths(path: string, value: unknown, depth: number = 0): Generator<string> {
  if (typeof value === 'string' && BLANK.test(value)) yield path;
  else if (isFolder(value) && depth < MAX_DEPTH)
    for (const [name, field] of Object.entries(value)) yield* blankPaths(`${path}/${name}`, field, depth + 1);
}
