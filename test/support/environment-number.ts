/** Reads a seed or a count from an environment variable. */
export function environmentNumber(variable: string, fallback: number): number {
  const text = process.env[variable] ?? '';
  const value = text === '' ? fallback : Number(text);
  if (!Number.isSafeInteger(value)) throw new TypeError(`${variable} must be a whole number, not "${text}"`);
  return value;
}
