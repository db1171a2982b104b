import { createSecretKey, type KeyObject } from 'node:crypto';
import { SettingsError } from './settings-error.js';
import type { NodeSettings } from './settings.js';

export const MAX_KEYS = 32;
const ENTRY = /^([\w.-]{1,32})\s*:\s*(\S+)$/;
/** 32 bytes, in either base64 alphabet. */
const KEY = /^[\w+/-]{43}=?$/;

/** @param file the path that `text` was read from, if any. An empty file is a mistake, an empty variable is not. @throws SettingsError */
export function readEncryptionKeys(text: string, file: string = ''): Pick<NodeSettings, 'encryptionKeys'> {
  if (text === '' && file === '') return {};
  return { encryptionKeys: parseEncryptionKeys(text, `LATCHKEY_ENCRYPTION_KEYS${file === '' ? '' : '_FILE'}`) };
}

/**
 * Parses `id:base64` entries, separated by lines or commas. `#` starts a comment.
 * @throws SettingsError that gives the line but none of its text, which may be a key
 */
function parseEncryptionKeys(text: string, variable: string): ReadonlyMap<string, KeyObject> {
  const refuse = (problem: string): SettingsError => new SettingsError(variable, problem);
  const keys = new Map<string, KeyObject>();
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    const place = `line ${index + 1}`;
    for (const entry of line.replace(/#.*/, '').split(',')) {
      if (entry.trim() === '') continue;
      const [, id, key = ''] = ENTRY.exec(entry.trim()) ?? [];
      if (id === undefined)
        throw refuse(`${place}: expected <id>:<base64 key>, with an id of 1 to 32 letters, digits, ".", "_" or "-"`);
      if (!KEY.test(key))
        throw refuse(`${place}: the key must be 32 bytes in base64; create one with "latchkey secrets keygen"`);
      if (keys.has(id)) throw refuse(`${place}: the key id "${id}" is used twice`);
      keys.set(id, createSecretKey(key, 'base64'));
    }
  }
  if (keys.size === 0) throw refuse('has no key; create one with "latchkey secrets keygen"');
  if (keys.size > MAX_KEYS) throw refuse(`has ${keys.size} keys; the limit is ${MAX_KEYS}`);
  return keys;
}
