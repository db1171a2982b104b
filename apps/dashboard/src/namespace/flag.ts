import { applyEdits, modify } from 'jsonc-parser';
import { parsed, typeOf } from '../config/value-types.js';

/** A feature flag in flagd's format. Its other fields are kept, but not shown. */
export type Flag = {
  readonly state: 'ENABLED' | 'DISABLED';
  readonly variants: Readonly<Record<string, unknown>>;
  readonly defaultVariant?: string | null;
  readonly targeting?: unknown;
};

export const NEW_FLAG = JSON.stringify(
  { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'off' },
  null,
  2,
);

/** Null unless the text is a flag. */
export function flagOf(json: string): Flag | null {
  // Each field that the page relies on is checked below.
  const flag = parsed(json) as Flag | null | undefined;
  const isFlag =
    (flag?.state === 'ENABLED' || flag?.state === 'DISABLED') &&
    flag.variants !== undefined &&
    typeOf(flag.variants) === 'object' &&
    typeof (flag.defaultVariant ?? '') === 'string';
  return isFlag ? flag : null;
}

/** Edits the text in place, so that its numbers stay as typed. Undefined removes the field. */
export const withField = (json: string, name: keyof Flag, value: string | undefined): string =>
  applyEdits(json, modify(json, [name], value, { formattingOptions: { insertSpaces: true, tabSize: 2, eol: '\n' } }));
