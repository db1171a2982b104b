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

/**
 * Stands in a message of the SDK for the addresses and states of the nodes, because GraphQL servers and other frameworks send
 * a message to the application's callers.
 */
export const SEE_ENDPOINTS = 'see details.endpoints';

/** A text that quotes the error's message, with the nodes filled in. Only for an operator. */
export function withEndpoints(text: string, error: unknown): string {
  if (!text.includes(SEE_ENDPOINTS)) return text;
  const endpoints = fieldOf(fieldOf(error, 'details'), 'endpoints');
  return typeof endpoints === 'string' ? text.replace(SEE_ENDPOINTS, () => endpoints) : text;
}
