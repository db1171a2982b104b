import { applyEdits, format } from 'jsonc-parser';
import { withJson } from '../api/request.js';
import { parsed, typeChanges, type TypeChange } from '../config/value-types.js';
import { inputProblem, jsonOf, type Input } from './typed-input.js';

export const MASK = '********';
export const NEW_SECRET = `${MASK} (new secret)`;
/** Formatting takes quadratic time. */
const MAX_FORMATTED_CHARACTERS = 20_000;

/** What the cluster held under a key. */
export type Stored = {
  /** 0 if the setting does not exist. */
  readonly revision: number;
  /** The cluster's revision when it was read. */
  readonly asOf: number;
  /** Indented JSON, or the text of a value that is not JSON. Null for a secret and for an absent setting. */
  readonly json: string | null;
  readonly secret: boolean;
};

/** One change of a draft. The node refuses it unless `base` is still stored. */
export type Edit = {
  readonly key: string;
  readonly base: Stored;
  /** Null deletes the setting. */
  readonly input: Input | null;
  readonly secret: boolean;
  /** Also deletes the keys below. */
  readonly replace?: boolean;
};

export const shownText = ({ json, secret }: Stored): string => (secret ? MASK : (json ?? ''));

/** Indented like a stored value, so that a diff shows only real changes. Numbers stay as typed. */
export function editedText({ input, secret }: Edit): string {
  if (input === null) return '';
  if (secret) return NEW_SECRET;
  const json = jsonOf(input);
  if (input.type !== 'json' || json.length > MAX_FORMATTED_CHARACTERS || parsed(json) === undefined) return json;
  return applyEdits(json, format(json, undefined, { insertSpaces: true, tabSize: 2, eol: '\n' }));
}

export const changesNothing = ({ base, input, secret }: Edit): boolean =>
  input === null ? base.revision === 0 : !secret && jsonOf(input) === base.json;

export function editProblem({ input, secret }: Edit): string | null {
  if (input === null) return null;
  return secret && input.text === '' ? 'Type the secret. It is not kept when the page reloads.' : inputProblem(input);
}

export const typeChangesOf = ({ base, input }: Edit): readonly TypeChange[] =>
  input === null ? [] : typeChanges(parsed(base.json), parsed(jsonOf(input)));

export const isOutdated = ({ base }: Edit, current: Stored | undefined): current is Stored =>
  current !== undefined && current.asOf > base.asOf && current.revision !== base.revision;

/** A setting that has become secret stays so. */
export const rebased = ({ key, input, secret }: Edit, base: Stored): Edit => ({
  key,
  base,
  input,
  secret: secret || base.secret,
});

/** A request body with the edits as `changes`. None of them may have a problem. */
export function changesBody(edits: readonly Edit[], fields: object): string {
  const writes = edits.map(({ key, base, input, secret, replace }) => {
    const write = { key, ifRevision: base.revision, ...(replace === true && { replace }) };
    if (input === null) return JSON.stringify({ ...write, delete: true });
    return withJson(secret ? { ...write, secret } : write, 'value', jsonOf(input));
  });
  return withJson(fields, 'changes', `[${writes.join(',')}]`);
}
