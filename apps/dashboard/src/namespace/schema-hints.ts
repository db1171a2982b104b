import type { Schemas } from './namespace-api.js';
import type { FieldType } from './typed-input.js';

/** What the top level of a key's schemas says about its field. Validation is left to the node. */
export type Hints = {
  readonly type?: FieldType;
  readonly choices?: readonly string[];
  readonly description?: string;
};

const FIELD_TYPE_OF: ReadonlyMap<unknown, FieldType> = new Map([
  ['string', 'text'],
  ['integer', 'number'],
  ['number', 'number'],
  ['boolean', 'boolean'],
  ['object', 'json'],
  ['array', 'json'],
]);

/** The schema with the longest prefix wins. */
export function hintsOf(schemas: Schemas | undefined, key: string): Hints {
  const keywords: Record<string, unknown> = Object.fromEntries(
    (schemas?.schemas ?? [])
      .filter(({ prefix }) => key.startsWith(prefix))
      .sort((a, b) => a.prefix.length - b.prefix.length)
      .flatMap(({ schema }) => (typeof schema === 'object' && schema !== null ? Object.entries(schema) : [])),
  );
  const { enum: choices, description } = keywords;
  const type = FIELD_TYPE_OF.get(keywords['type']);
  return {
    ...(type === undefined ? {} : { type }),
    ...(Array.isArray(choices) && choices.every((choice) => typeof choice === 'string') ? { choices } : {}),
    ...(typeof description === 'string' ? { description } : {}),
  };
}
