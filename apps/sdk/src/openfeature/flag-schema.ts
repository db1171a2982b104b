import { MAX_TOTAL_WEIGHT, OPERATORS, VERSION_COMPARISONS, VERSION_PATTERN } from './operators.js';

const RULE = { $ref: '#/$defs/rule' };
const BUCKET = { $ref: '#/$defs/bucket' };
const TEXT = { type: ['string', 'object'] };
const VERSION = { type: ['string', 'number', 'object'], pattern: VERSION_PATTERN };

/** What flagd's own operators require of their arguments. An object is a rule, whose result is not known yet. */
const ARGUMENTS: Readonly<Record<string, object>> = {
  starts_with: { items: TEXT },
  ends_with: { items: TEXT },
  sem_ver: { prefixItems: [VERSION, { enum: VERSION_COMPARISONS }, VERSION] },
  fractional: {
    type: 'array',
    prefixItems: [{ if: TEXT, else: BUCKET }],
    items: BUCKET,
    contains: { type: 'array' },
  },
};

const operatorSchemas = [...OPERATORS].map(([name, [min, max]]) => [
  name,
  { ...(min > 1 && { type: 'array' }), minItems: min, ...(max < Infinity && { maxItems: max }), ...ARGUMENTS[name] },
]);

/**
 * A JSON Schema for one flag. After `config.setSchema('', flagSchema)`, the cluster refuses a flag of the wrong shape, an unknown
 * operator and malformed arguments. A schema cannot tell whether a variant exists; `validateFlag` checks that too.
 */
export const flagSchema: Readonly<Record<string, unknown>> = {
  type: 'object',
  required: ['state', 'variants'],
  additionalProperties: false,
  properties: {
    state: { enum: ['ENABLED', 'DISABLED'] },
    variants: {
      type: 'object',
      minProperties: 1,
      propertyNames: { minLength: 1 },
      anyOf: ['boolean', 'string', 'number', ['object', 'array']].map((type) => ({ additionalProperties: { type } })),
    },
    defaultVariant: { type: ['string', 'null'], minLength: 1 },
    targeting: { type: 'object', ...RULE },
    metadata: { type: 'object', additionalProperties: { type: ['string', 'number', 'boolean'] } },
    description: { type: 'string' },
  },
  $defs: {
    // No alternatives, so that the cost is linear and an error names one place.
    rule: {
      items: RULE,
      maxProperties: 1,
      properties: Object.fromEntries(operatorSchemas),
      additionalProperties: false,
      patternProperties: { [`^(${[...OPERATORS.keys()].join('|').replaceAll(/[*+]/g, '\\$&')})$`]: RULE },
    },
    bucket: {
      type: 'array',
      minItems: 1,
      maxItems: 2,
      prefixItems: [{ not: { type: 'array' } }, { type: ['integer', 'object'], minimum: 0, maximum: MAX_TOTAL_WEIGHT }],
    },
  },
};
