import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/** The bytes are not text in their encoding. The message never quotes them. */
export class NotText extends Error {
  override readonly name = 'NotText';

  /** @param line of the first fault, counted from 1 */
  constructor(readonly line: number) {
    super('the text is not valid UTF-8; save the file as UTF-8');
  }
}

/** What `>>` leaves when it adds a line of ASCII to a file in UTF-16: its line end reads as one character. */
const APPENDED_LINE = /\u0a0d|[^\u0a00-\u0a7f][\u0a20-\u0a7e]$/;

/**
 * The text of a file or a request body. A byte order mark names the encoding and is dropped; nothing else is guessed.
 * @param encoding of bytes without a mark
 * @throws NotText
 */
export function decodeText(bytes: Uint8Array, encoding: string = 'utf-8'): string {
  const actual = getBOMEncoding(bytes) ?? encoding;
  const decoder = new TextDecoder(actual, { fatal: true });
  try {
    const text = decoder.decode(bytes);
    // UTF-16 without a mark can be valid UTF-8, with a NUL in every other place.
    if (!text.includes('\0') && !(decoder.encoding === 'utf-16le' && APPENDED_LINE.test(text))) return text;
  } catch {
    // The decoder does not say where the fault is.
  }
  const [before = ''] = new TextDecoder(actual).decode(bytes).replaceAll('\0', '\ufffd').split('\ufffd', 1);
  throw new NotText(before.split(/\r\n?|\n/).length);
}
