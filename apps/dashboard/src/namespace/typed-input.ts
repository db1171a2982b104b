import { findNodeAtLocation, parseTree, type ParseError } from 'jsonc-parser';
import { parsed, typeOf } from '../config/value-types.js';
import { flagOf, NEW_FLAG } from './flag.js';

export const FIELD_TYPES = { text: 'Text', number: 'Number', boolean: 'Boolean', json: 'JSON', flag: 'Flag' } as const;
export type FieldType = keyof typeof FIELD_TYPES;

/** What a field holds. It stays text until the node reads it, because parsing could round a number. */
export type Input = { readonly type: FieldType; readonly text: string };

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i;
/** A text area would hide these characters, or change them, as it does a carriage return. */
const UNTYPABLE = /[^\P{Cc}\n]|\p{Cs}/u;

export function inputOf(json: string): Input {
  const value = parsed(json);
  const type = typeOf(value);
  if (typeof value === 'string' && !UNTYPABLE.test(value)) return { type: 'text', text: value };
  if (type === 'object' && flagOf(json) !== null) return { type: 'flag', text: json };
  return { type: type === 'number' || type === 'boolean' ? type : 'json', text: json };
}

export const jsonOf = ({ type, text }: Input): string => (type === 'text' ? JSON.stringify(text) : text.trim());

/** Keeps as much of the value as the other type can hold. */
export function converted(input: Input, type: FieldType): Input {
  const value = parsed(jsonOf(input));
  if (type === 'json') return { type, text: input.text === '' ? '' : jsonOf(input) };
  if (type === 'flag') return { type, text: input.type === 'json' && input.text !== '' ? input.text : NEW_FLAG };
  const text = typeof value === 'string' ? value : input.text;
  return { type, text: type === 'boolean' ? String(/^(true|yes|on|1)$/i.test(text.trim())) : text };
}

/** Null if the input can be sent. The node has the last word on which numbers it stores exactly. */
export function inputProblem(input: Input): string | null {
  const json = jsonOf(input);
  if (input.type === 'flag' && flagOf(json) === null)
    return syntaxProblem(json) ?? 'A flag needs a state, ENABLED or DISABLED, and an object of variants.';
  if (input.type !== 'number') return syntaxProblem(json);
  if (!NUMBER.test(json)) return 'Not a number. Write it like 42, -0.5 or 1e6.';
  const isExact = /^-?\d{16,}$/.test(json) ? String(Number(json)) === json : Number.isFinite(Number(json));
  return isExact ? null : 'This number cannot be stored exactly. Choose the type Text.';
}

const lineAt = (json: string, offset: number): number => json.slice(0, offset).split('\n').length;

/** Not the browser's message, because that may quote a secret. */
function syntaxProblem(json: string): string | null {
  if (parsed(json) !== undefined) return null;
  if (!/^[[{"]/.test(json)) return 'Not valid JSON. Text needs double quotes.';
  const errors: ParseError[] = [];
  parseTree(json, errors, { disallowComments: true });
  return `Not valid JSON, in line ${lineAt(json, errors[0]?.offset ?? 0)}.`;
}

/** The line to which a JSON Pointer (RFC 6901) leads. Null for a field of one line. */
export function lineOf({ type, text }: Input, pointer: string): number | null {
  let node = type === 'json' && text.includes('\n') ? parseTree(text) : undefined;
  for (const escaped of pointer.split('/').slice(1)) {
    const name = escaped.replaceAll('~1', '/').replaceAll('~0', '~');
    node &&= findNodeAtLocation(node, [node.type === 'array' ? Number(name) : name]);
  }
  return node === undefined ? null : lineAt(text, node.offset);
}
