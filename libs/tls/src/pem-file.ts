import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { codeOf, decodeText, NotText } from '@latchkey/text';

/** Several times a system's whole CA bundle. */
const MAX_FILE_BYTES = 1024 * 1024;
const BLOCK = /-----BEGIN ([A-Z\d ]{1,40})-----([^-]*)-----END \1-----/g;
const NOT_TEXT = 'is not a PEM file (not text); save the file as UTF-8, or convert DER or PKCS #12 with openssl';
const READ_PROBLEMS: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  EACCES: 'cannot be read: permission denied',
};

export type TlsFileRole = 'cert' | 'key' | 'ca';

/** A file that cannot be used. The message is one line and never contains key material. */
export class TlsFileError extends Error {
  override readonly name = 'TlsFileError';

  constructor(
    readonly role: TlsFileRole,
    message: string,
  ) {
    super(message);
  }
}

/** The certificates of a PEM file, in order. @throws TlsFileError */
export function readCertificates(path: string, role: 'cert' | 'ca'): [X509Certificate, ...X509Certificate[]] {
  const [first, ...others] = readBlocks(path, role);
  const parse = (pem: string): X509Certificate => {
    try {
      return new X509Certificate(pem);
    } catch {
      throw new TlsFileError(role, `${path} contains a damaged certificate`);
    }
  };
  return [parse(first), ...others.map(parse)];
}

/** @throws TlsFileError */
export function readPrivateKey(path: string): KeyObject {
  const [pem] = readBlocks(path, 'key');
  try {
    return createPrivateKey(pem);
  } catch {
    throw new TlsFileError('key', `${path} contains a damaged or unsupported private key`);
  }
}

/** The blocks that the role needs, in canonical form: OpenSSL silently skips indented ones. */
function readBlocks(path: string, role: TlsFileRole): [string, ...string[]] {
  const text = readText(path, role);
  const refuse = (problem: string): TlsFileError => new TlsFileError(role, `${path} ${problem}`);
  if (text.trim() === '') throw refuse('is empty');
  if (role === 'key' && /BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(text))
    throw refuse('is protected by a passphrase; decrypt it with "openssl pkey"');
  const blocks = [...text.matchAll(BLOCK)].map(([, label = '', body = '']) => ({ label, body }));
  if (blocks.length < text.split('-----BEGIN').length - 1) throw refuse('contains a truncated or damaged PEM block');
  if (blocks.length === 0)
    throw refuse('is not a PEM file (no "-----BEGIN" line); convert DER or PKCS #12 with openssl');
  const wanted = role === 'key' ? 'PRIVATE KEY' : 'CERTIFICATE';
  const [first, ...others] = blocks
    .filter(({ label }) => label.endsWith(wanted))
    .map(({ label, body }) => {
      const lines = body.replaceAll(/\s|\\[rn]/g, '').replaceAll(/.{1,64}/g, '$&\n');
      return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
    });
  if (first === undefined) throw refuse(`contains no ${wanted.toLowerCase()} (found: ${blocks[0]?.label})`);
  return [first, ...others];
}

function readText(path: string, role: TlsFileRole): string {
  if (path.includes('-----BEGIN')) throw new TlsFileError(role, 'must be the path of a PEM file, not its content');
  let problem: string;
  try {
    const stats = statSync(path);
    if (stats.isFile() && stats.size <= MAX_FILE_BYTES) return decodeText(readFileSync(path));
    problem = stats.isFile() ? `is larger than ${MAX_FILE_BYTES} bytes` : 'is not a regular file';
  } catch (error) {
    const code = codeOf(error) ?? String(error);
    problem = error instanceof NotText ? NOT_TEXT : (READ_PROBLEMS[code] ?? `cannot be read: ${code}`);
  }
  throw new TlsFileError(role, `${path} ${problem}`);
}
