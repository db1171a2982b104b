/** Whether a decimal literal keeps its value when it is read as a double and written as JSON: true for 1.10, false for 2^63 − 1. */
export function isExactNumber(literal: string): boolean {
  const value = Number(literal);
  return Number.isFinite(value) && significantDigits(literal) === significantDigits(String(value));
}

function significantDigits(literal: string): string {
  const digits = literal.replace(/e.*/i, '').replaceAll(/\D/g, '');
  return /[1-9](\d*[1-9])?/.exec(digits)?.[0] ?? '';
}
