import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeText, NotText } from './decode-text.js';

const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

it('reads any text as UTF-8, and as UTF-16 with a byte order mark', async () => {
  const texts = fc.string({ unit: 'binary' }).map((text) => `a${text.replaceAll(/[\0\u0a0d]/g, '\ufffd')}.`);
  await fc.assert(
    fc.property(texts, (text) => {
      const marked = `\ufeff${text}`;
      for (const bytes of [Buffer.from(text), Buffer.from(marked), utf16(marked), utf16(marked).swap16()])
        expect(decodeText(bytes)).toBe(text);
    }),
  );
});

it('reads UTF-16 that ends in Gurmukhi', () => {
  expect(decodeText(utf16('\ufeffcity=ਜਲੰਧਰ'))).toBe('city=ਜਲੰਧਰ');
});

it('prefers the mark to a declared encoding', () => {
  expect(decodeText(utf16('é'), 'utf-16')).toBe('é');
  expect(decodeText(utf16('\ufeffé').swap16(), 'utf-16')).toBe('é');
});

it.each([
  ['Latin-1', Buffer.from('a\r\nb\rKöln\n', 'latin1'), 3],
  ['UTF-16 without a mark', utf16('a\nb'), 1],
  ['UTF-16 that is cut off', utf16('\ufeffa\nb').subarray(0, -1), 2],
  ['ASCII after UTF-16', Buffer.concat([utf16('\ufeffa=1\r\n'), Buffer.from('port=443\r\n')]), 2],
  ['ASCII with LF after UTF-16', Buffer.concat([utf16('\ufeffa=1\r\n'), Buffer.from('port=80\n')]), 2],
  ['half a surrogate pair', utf16('\ufeff\ud800a'), 1],
  ['UTF-32', Buffer.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0), 1],
])('refuses %s', (_name, bytes, line) => {
  expect(() => decodeText(bytes)).toThrow(new NotText(line));
});
