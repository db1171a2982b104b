import { describe, expect, it } from 'vitest';
import { readEncryptionKeys } from './encryption-keys.js';

const KEY = Buffer.alloc(32, 0xfb).toString('base64');

describe('a key file', () => {
  it.each([`b:${KEY},a:${KEY}`, `\uFEFF# keys, newest first\r\n b : ${KEY} # new\r\n\r\na:${KEY.replace('=', '')}\r`])(
    'is read in order from %j',
    (text) => {
      const keys = readEncryptionKeys(text).encryptionKeys ?? [];
      expect(Array.from(keys, ([id, key]) => `${id}:${key.export().toString('base64')}`)).toEqual([
        `b:${KEY}`,
        `a:${KEY}`,
      ]);
    },
  );

  it.each([
    ['', 'has no key'],
    [KEY, 'line 1: expected <id>:<base64 key>'],
    [`\na:${KEY.slice(0, 24)}`, 'line 2: the key must be 32 bytes'],
    [`a:${KEY}\na:${KEY}`, 'line 2: the key id "a" is used twice'],
  ])('is refused without being quoted (%#)', (text, cause) => {
    expect(() => readEncryptionKeys(text, 'keys')).toThrow(`LATCHKEY_ENCRYPTION_KEYS_FILE: ${cause}`);
    expect(() => readEncryptionKeys(text, 'keys')).not.toThrow(KEY.slice(0, 8));
  });
});
