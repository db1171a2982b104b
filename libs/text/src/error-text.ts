// Not `instanceof Error`, which is false for the errors of another realm, as under Jest.
const fieldOf = (error: unknown, name: string): unknown => Object(error)[name];

/** The message of anything thrown. It never throws itself. */
export function messageOf(error: unknown): string {
  try {
    return String(fieldOf(error, 'message') || error);
  } catch {
    return 'an error that has no text';
  }
}

/** The code of a system or database error, such as `ENOENT`. */
export function codeOf(error: unknown): string | null {
  const code = fieldOf(error, 'code');
  return typeof code === 'string' ? code : null;
}
