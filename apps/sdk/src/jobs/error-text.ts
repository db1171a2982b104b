import { withEndpoints } from '@latchkey/text';
import { fieldOf, orUndefined } from '../errors/thrown-values.js';
import { LatchkeyError } from '../errors/latchkey-error.js';
import { redacted } from './redaction.js';

export const MAX_MESSAGE_CHARACTERS = 8_000;
const MAX_CAUSE_CHARACTERS = 1_000;
const MAX_SHOWN_CAUSES = 8;
const MAX_LIST_ITEMS = 5;
/** A getter can make up a new cause each time. */
const MAX_VISITED = 1_000;
const CODE = /^[\w.-]{1,40}$/;
const CODE_FIELDS = ['code', 'status', 'statusCode'];
const MESSAGE_FIELDS = ['message', 'reason', 'title', 'detail', 'description'];
const CAUSE_FIELDS = ['cause', 'error', 'suppressed'];
const SOCKET_CALLS = ['connect', 'getaddrinfo'];
const CAUSED_BY = '; caused by ';

/** Hides secrets that are known by their value. */
export type Mask = (text: string) => string;
/** `isWrapped`: an error above it has a message of its own. */
type Cause = { readonly value: unknown; readonly depth: number; readonly isWrapped: boolean };
type Description = { readonly text: string; readonly codes: readonly string[] };

/** A thrown value and its causes. Only names, messages and codes are read: other fields often hold a whole request. */
export function errorText(error: unknown, mask: Mask = (text) => text): string {
  return chainText(describeThrown(error, mask), causesOf(error), ({ value }) => describe(value, mask));
}

function chainText(
  thrown: Description,
  causes: readonly Cause[],
  describeCause: (cause: Cause) => Description,
): string {
  const root = rootOf(causes);
  const shown = causes.filter((cause, index) => index < MAX_SHOWN_CAUSES || cause === root);
  let text = lineOf(thrown);
  let lastDepth = 0;
  for (const cause of shown) {
    const { depth } = cause;
    const line = lineOf(describeCause(cause));
    // Many wrappers quote their cause.
    if (text.endsWith(` ${line}`)) continue;
    text += (depth > lastDepth ? CAUSED_BY : '; and ') + line;
    lastDepth = depth;
  }
  return shown.length < causes.length ? `${text} (further causes omitted)` : text;
}

/** The text that other processes may see. If it is too long, the error and its root cause share the room. */
export function shortErrorText(error: unknown, maxCharacters: number): string {
  const thrown = describeThrown(error, String);
  const causes = causesOf(error).filter((cause) => !['', 'Error'].includes(lineOf(describeForOthers(cause))));
  const whole = chainText(thrown, causes, describeForOthers);
  if (whole.length <= maxCharacters) return whole;
  const root = rootOf(causes);
  if (root === undefined) return lineOf(thrown, maxCharacters);
  const room = maxCharacters - CAUSED_BY.length;
  const end = lineOf(describeForOthers(root), Math.max(maxCharacters / 2, room - lineOf(thrown).length));
  return lineOf(thrown, room - end.length) + CAUSED_BY + end;
}

/** A program may have wrapped an error in order to hide its message. Those of Node's sockets have only an address. */
function describeForOthers({ value, isWrapped }: Cause): Description {
  const isOfSocket = SOCKET_CALLS.some((call) => call === fieldOf(value, 'syscall'));
  return describe(value, isWrapped && !isOfSocket ? () => '' : String);
}

const isObject = (value: unknown): value is object => Object(value) === value;
const isText = (value: unknown): value is string => typeof value === 'string' && value !== '';
const itemsOf = (list: unknown): readonly unknown[] =>
  orUndefined(() => (Array.isArray(list) ? [...list.slice(0, MAX_LIST_ITEMS)] : [])) ?? [];

/** Depth first. */
function causesOf(error: unknown): readonly Cause[] {
  const causes: Cause[] = [];
  const seen = new Set([error, undefined, null, '', true, false]);
  const visit = (parent: unknown, depth: number, isBelowMessage: boolean): void => {
    // The message of the SDK's HookError already has all of its cause that is safe to show.
    if (fieldOf(parent, 'name') === 'HookError') return;
    const listed = [...itemsOf(fieldOf(parent, 'errors')), ...itemsOf(parent).filter(isObject)];
    for (const value of [...CAUSE_FIELDS.map((name) => fieldOf(parent, name)), ...listed]) {
      if (seen.has(value) || typeof value === 'function' || causes.length === MAX_VISITED) continue;
      seen.add(value);
      // A list of errors is there to report them.
      const isWrapped = isBelowMessage || (!listed.includes(value) && isText(fieldOf(parent, 'message')));
      causes.push({ value, depth, isWrapped });
      visit(value, depth + 1, isWrapped);
    }
  };
  visit(error, 1, false);
  return causes;
}

const rootOf = (causes: readonly Cause[]): Cause | undefined =>
  causes.toSorted((one, other) => other.depth - one.depth)[0];

/** Only the thrown value is asked for its own text. That of a cause, such as a URL or a Buffer, could be anything. */
function describeThrown(error: unknown, mask: Mask): Description {
  const own = orUndefined(() =>
    withEndpoints(String(Array.isArray(error) ? error.slice(0, MAX_VISITED) : error), error),
  );
  if (own === undefined || (isObject(error) && own.startsWith('[object '))) return describe(error, mask);
  return { text: redacted(own, { maxCharacters: MAX_MESSAGE_CHARACTERS }), codes: codesOf(error) };
}

function describe(value: unknown, mask: Mask): Description {
  const options = { maxCharacters: MAX_CAUSE_CHARACTERS, hidesUrlDetails: true };
  const safe = (text: unknown): string => (isText(text) ? redacted(text, options) : '');
  if (!isObject(value)) return { text: mask(safe(String(value))), codes: [] };
  const message = safe(MESSAGE_FIELDS.map((name) => fieldOf(value, name)).find(isText));
  const text = [safe(fieldOf(value, 'name')), message && mask(message)].filter(isText).join(': ');
  return { text: text || mask(safe(shapeOf(value))), codes: codesOf(value) };
}

function shapeOf(value: object): string {
  const fields = orUndefined(() => (Symbol.iterator in value ? [] : Object.keys(value).slice(0, MAX_LIST_ITEMS))) ?? [];
  return fields.length === 0 ? 'an object' : `an object with ${fields.join(', ')}`;
}

function codesOf(value: unknown): readonly string[] {
  // The codes of these only repeat their names.
  if (orUndefined(() => value instanceof DOMException || value instanceof LatchkeyError)) return [];
  const codes = CODE_FIELDS.map((name) => fieldOf(value, name)).filter((code) => isText(code) || Number.isFinite(code));
  return [...new Set(codes.map(String))].filter((code) => CODE.test(code)).slice(0, 2);
}

/** Cuts the message, and keeps the codes. */
function lineOf({ text, codes }: Description, maxCharacters = Infinity): string {
  const suffixOf = (list: readonly string[]): string => (list.length === 0 ? '' : ` (${list.join(', ')})`);
  const whole = text + suffixOf(codes.filter((code) => !text.includes(code)));
  if (whole.length <= maxCharacters) return whole;
  const suffix = suffixOf(codes);
  return text.slice(0, maxCharacters - suffix.length).replace(/[\uD800-\uDBFF]$/, '') + suffix;
}
