import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { decodeText, NotText } from '@latchkey/text';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { CHECKED_LATER, optionCheck } from '../options/option-checks.js';
import type { Credentials, TlsOptions } from '../ports/credentials.js';

const MAX_TOKEN_CHARACTERS = 1_024;
const checkTls = optionCheck<TlsOptions>('connect.tls', { ca: CHECKED_LATER, cert: CHECKED_LATER, key: CHECKED_LATER });

/** @throws InvalidArgumentError, which never quotes the token */
export function readToken(input: unknown, field: string = 'token'): string {
  const token = credentialText(input, field).trim();
  if (token === '') throw invalid(field, 'is empty');
  if (token.length > MAX_TOKEN_CHARACTERS) throw invalid(field, `is longer than ${MAX_TOKEN_CHARACTERS} characters`);
  if (!/^[\x21-\x7e]+$/.test(token))
    throw invalid(field, 'must hold only the token: one word of ASCII characters, without "Bearer"');
  return token;
}

/**
 * Finds mistakes that OpenSSL would ignore or report as a closed connection.
 * @param nameOf what errors call each part
 * @throws InvalidArgumentError
 */
export function readTls(
  options: TlsOptions,
  nameOf: (part: keyof TlsOptions) => string = (part) => `tls.${part}`,
): NonNullable<Credentials['tls']> {
  checkTls(options);
  const { ca, cert, key } = options;
  const trust = ca === undefined ? {} : { ca: readCertificates(ca, nameOf('ca')) };
  if (cert === undefined && key === undefined) return trust;
  if (key === undefined) throw invalid(nameOf('cert'), `requires ${nameOf('key')}`);
  if (cert === undefined) throw invalid(nameOf('key'), `requires ${nameOf('cert')}`);
  const pair = { cert: readCertificates(cert, nameOf('cert')), key: pemOf(key, nameOf('key')) };
  const leaf = new X509Certificate(pair.cert);
  if (!leaf.checkPrivateKey(parseKey(pair.key, nameOf('key'))))
    throw invalid(nameOf('key'), `does not match ${nameOf('cert')}`);
  if (Date.parse(leaf.validTo) < Date.now()) throw invalid(nameOf('cert'), `expired on ${leaf.validTo}`);
  if (Date.parse(leaf.validFrom) > Date.now()) throw invalid(nameOf('cert'), `is not valid until ${leaf.validFrom}`);
  try {
    createSecureContext(pair);
  } catch (error) {
    throw invalid(nameOf('cert'), `cannot be used: ${String(error)}`);
  }
  return { ...trust, ...pair };
}

function readCertificates(input: unknown, field: string): string {
  const text = [input]
    .flat()
    .map((each) => pemOf(each, field))
    .join('\n');
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]*(-----END CERTIFICATE-----)?/g);
  if (blocks === null) throw invalid(field, 'holds no PEM certificate (expected "-----BEGIN CERTIFICATE-----")');
  try {
    return blocks.map((block) => new X509Certificate(block).toString()).join('');
  } catch {
    throw invalid(field, 'holds a damaged or truncated certificate');
  }
}

function parseKey(pem: string, field: string): KeyObject {
  if (/BEGIN ENCRYPTED|4,ENCRYPTED/.test(pem)) throw invalid(field, 'is encrypted; decrypt it with "openssl pkey"');
  try {
    return createPrivateKey(pem);
  } catch {
    throw invalid(field, 'holds no valid PEM private key');
  }
}

/** Undoes the indentation and escaped line ends that PEM picks up in YAML files and environment variables. */
function pemOf(input: unknown, field: string): string {
  const text = credentialText(input, field);
  if (/^.*\.(pem|crt|cer|key)$/.test(text)) throw invalid(field, 'must be the contents of a PEM file, not its path');
  return text
    .split(/\\n|[\r\n]/)
    .map((line) => line.trim())
    .filter((line) => line !== '')
    .join('\n');
}

/** @throws InvalidArgumentError */
export function credentialText(input: unknown, field: string): string {
  if (typeof input === 'string') return input;
  if (!ArrayBuffer.isView(input)) throw invalid(field, 'must be a string or a Buffer');
  try {
    return decodeText(new Uint8Array(input.buffer, input.byteOffset, input.byteLength));
  } catch (error) {
    if (!(error instanceof NotText)) throw error;
    throw invalid(field, 'is not text; save the file as UTF-8, or convert a binary certificate or key to PEM');
  }
}

function invalid(field: string, problem: string): InvalidArgumentError {
  return new InvalidArgumentError(`${field} ${problem}`, { details: { field } });
}
