import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { credentialText, readTls, readToken, type Credentials } from '@latchkey/sdk-core';
import { codeOf } from '@latchkey/text';
import { usageError } from '../cli-error.js';
import { isStdin } from '../files/path-arguments.js';

/** The token itself, and paths for the rest. */
export type CredentialSources = Readonly<Record<'token' | 'tokenFile' | 'ca' | 'cert' | 'key', string | undefined>>;

const MAX_FILE_BYTES = 1024 * 1024;
const FILE_PROBLEMS: Readonly<Record<string, string>> = {
  ENOENT: 'no such file',
  EACCES: 'permission denied',
  EISDIR: 'it is a directory',
};
/** A pipe, as in `--token-file <(command)`, can be read only once. */
const piped = new Map<string, Buffer>();

/** Reads the files afresh on each call, so that a long-running command follows a rotation. @throws a usage error */
export function loadCredentials(sources: CredentialSources): Credentials {
  const { token, tokenFile } = sources;
  const nameOf = (part: 'ca' | 'cert' | 'key'): string => label(`--${part}`, sources[part]);
  const [ca, cert, key] = (['ca', 'cert', 'key'] as const).map((part) => {
    const path = sources[part];
    return path === undefined ? undefined : readFile(path, nameOf(part));
  });
  const tls = (ca ?? cert ?? key) === undefined ? {} : { tls: readTls({ ca, cert, key }, nameOf) };
  if (tokenFile === undefined) return token === undefined ? tls : { ...tls, token: readToken(token, 'LATCHKEY_TOKEN') };
  const name = label('--token-file', tokenFile);
  return { ...tls, token: readToken(tokenIn(credentialText(readFile(tokenFile, name), name)), name) };
}

/** @throws a usage error, which leaves out a secret that was given in place of the path */
export function readTextOfFlag(flag: string, path: string): string {
  const name = label(flag, path);
  return credentialText(readFile(path, name), name);
}

/** Besides a bare token, accepts comments, quotes, a `LATCHKEY_TOKEN=` line and the output of `--json`. */
function tokenIn(text: string): string {
  const content = text.replace(/^[^\S\r\n]*#.*$/gm, '').trim();
  if (content.startsWith('{')) return /"token"\s*:\s*"([^"]*)"/.exec(content)?.[1] ?? content;
  return content.replace(/^(export +)?LATCHKEY_TOKEN *= *|^Bearer +/, '').replace(/^(["'])(.*)\1$/, '$2');
}

/** Leaves out a secret that was given in place of its path. */
function label(flag: string, path: string | undefined): string {
  if (path === undefined) return flag;
  return /-----BEGIN|^[\w.=+-]{40,}$/.test(path) ? `${flag} (which takes a path)` : `${flag} ${path}`;
}

function readFile(path: string, name: string): Buffer {
  if (path === '') throw usageError(`cannot read ${name.trim()}: the file name is empty`);
  let bytes: Buffer;
  try {
    bytes = piped.get(path) ?? readBounded(path);
  } catch (error) {
    const code = codeOf(error) ?? 'unknown error';
    throw usageError(`cannot read ${name}: ${FILE_PROBLEMS[code] ?? code}`);
  }
  if (bytes.length > MAX_FILE_BYTES) throw usageError(`${name} is larger than ${MAX_FILE_BYTES} bytes`);
  return bytes;
}

function readBounded(path: string): Buffer {
  const file = isStdin(path) ? 0 : openSync(path, 'r');
  try {
    const buffer = Buffer.allocUnsafe(MAX_FILE_BYTES + 1);
    let length = 0;
    for (let count = 1; count > 0 && length < buffer.length; length += count)
      count = readSync(file, buffer, length, buffer.length - length, null);
    const bytes = buffer.subarray(0, length);
    if (isStdin(path) || !fstatSync(file).isFile()) piped.set(path, bytes);
    return bytes;
  } finally {
    if (!isStdin(path)) closeSync(file);
  }
}
