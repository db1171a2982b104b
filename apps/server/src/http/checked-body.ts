import { isUtf8 } from 'node:buffer';

/** Only where one of these is can a number be one that JavaScript changes. */
const LONG_NUMBER = /\d{16}|\d[eE]\+?\d{3}/;
/** A text need not end: one that does not match would be gone through again from each quote in it, for minutes. */
const TEXT_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"?|-?\d[\d.eE+-]*/gs;
const LONG_INTEGER = /^-?\d{16,}$/;
const MAX_SHOWN_CHARACTERS = 64;

/**
 * Refuses a body that would be stored as something else than was sent: a parser puts other characters for bytes that are no UTF-8, and
 * other digits into a number like 1234567890123456789, as other languages write their ids.
 * @throws Error of which the body parser makes a refusal, as of a body that is no JSON
 */
export function checkBody(_request: unknown, _response: unknown, body: Buffer, charset: string): void {
  if (charset !== 'utf-8') return;
  if (!isUtf8(body)) throw new Error('must be UTF-8');
  const text = body.toString('latin1');
  if (!LONG_NUMBER.test(text)) return;
  for (const [token] of text.matchAll(TEXT_OR_NUMBER)) {
    if (!token.startsWith('"') && isChanged(token))
      throw new Error(`${token.slice(0, MAX_SHOWN_CHARACTERS)} is no number that can be kept; send it as text`);
  }
}

const isChanged = (digits: string): boolean =>
  LONG_INTEGER.test(digits) ? String(Number(digits)) !== digits : Math.abs(Number(digits)) === Infinity;
