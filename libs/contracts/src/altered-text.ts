/** Also with a stray character after it, or with the letters of `false` in another order. */
const WORD_FOR_BOOLEAN = /^(true|f[alse]{3,5}|yes|no|on|off|(en|dis)abled?|[tfyn01])[ ,;.]?$/i;
/** A code with leading zeros, a phone number, or a commit hash such as 1234e56. */
const CODE = /^(-?0\d[\d_]*|\+\d{5,}|\d{2,}e\d{2,}|\de\d{3,}|\d{4,}e\d+)$/i;

/**
 * Says how a value differs from the text that was typed for it, as the rest of a sentence about that text. Null if it means the same.
 * @param held the value that it replaces, whose type tells what was meant
 */
export function alteredText(text: string, value: unknown, held: unknown): string | null {
  if (typeof value === 'string')
    return typeof held === 'boolean' && WORD_FOR_BOOLEAN.test(text)
      ? 'would replace a boolean with text, which counts as true; write true or false'
      : null;
  if (typeof value !== 'number' || String(value) === text) return null;
  return typeof held === 'string' || CODE.test(text) ? 'would be stored as a number that is spelt differently' : null;
}
