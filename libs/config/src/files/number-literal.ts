import { alteredText, isExactNumber } from '@latchkey/contracts';
import type { SourceFile } from './source-file.js';

const SHOWN_CHARACTERS = 40;
const QUOTE_IT = 'put it in quotes to store it as text';

/** Refuses a number that a JSON setting would change, and reports one that looks like a version or a code. */
export function checkNumber(file: SourceFile, literal: string, offset: number): void {
  const digits = literal.replaceAll('_', '').replace(/^[+-]/, '');
  const shown = file.quote(literal.slice(0, SHOWN_CHARACTERS));
  const value = Number(digits);
  const isExact = /^0[box]/.test(digits) ? Number.isSafeInteger(value) : isExactNumber(digits);
  if (!isExact)
    throw file.error(`the number ${shown} cannot be stored exactly; put it in quotes to store it as text`, offset);
  const isAltered = (held: unknown): boolean => alteredText(literal, value, held) !== null;
  if (/^0\d|^\d*\.\d*0$/.test(digits))
    file.alters(`${shown} is read as a number and loses its padding zeros; ${QUOTE_IT}`, offset, isAltered);
  else if (isAltered(undefined)) file.alters(`${shown} is read as a number; ${QUOTE_IT}`, offset);
}
