import type { LiveOptions } from '@latchkey/sdk';
import { ValidateBy } from 'class-validator';
import { z } from 'zod';
import { canonical, inputOf, isWithin, leavesOf, valueAt, withValue, type Store, type View } from './settings.js';

/** Each has an identity of its own. */
export const SERVICE_NAMES = ['orders', 'edge', 'billing'] as const;
export type ServiceName = (typeof SERVICE_NAMES)[number];

const DEFAULT = 'default';

/** The code of one live object. Release 2 calls `limits/max` `limits/maximum`, and refuses legacy values. */
export type Code = View & {
  readonly service: ServiceName;
  readonly release: 1 | 2;
  readonly validator: 'class' | 'zod' | 'none';
};

const isValid = (release: Code['release'], text: unknown): boolean =>
  typeof text === 'string' && !text.endsWith('invalid') && !(release === 2 && text.endsWith('legacy'));

/** The leaves that the service uses. A class also keeps the others, but no code reads them. */
export function declaredLeaves({ path, release, validator }: Code): readonly string[] {
  const unknown = validator === 'none' ? '' : release === 1 ? 'limits/maximum' : 'limits/max';
  return leavesOf(path).filter((leaf) => leaf !== unknown);
}

/** The declared leaves of a tree, with their defaults. */
export function usedOf(code: Code, root: unknown): Readonly<Record<string, unknown>> {
  const fallback = code.validator === 'none' ? undefined : DEFAULT;
  return Object.fromEntries(declaredLeaves(code).map((leaf) => [leaf, valueAt(root, leaf) ?? fallback]));
}

export function validates(code: Code, store: Store): boolean {
  if (code.validator === 'none') return true;
  const input = inputOf(code, store);
  // Without `reveal`, a secret object is a text.
  const hasTextAbove = (leaf: string): boolean =>
    Array.from(leaf.matchAll(/\//g), ({ index }) => valueAt(input, leaf.slice(0, index))).some(
      (above) => typeof above === 'string',
    );
  return Object.entries(usedOf(code, input)).every(
    ([leaf, text]) => isValid(code.release, text) && !hasTextAbove(leaf),
  );
}

const isFit = (code: Code, root: unknown): boolean => !canonical(usedOf(code, root)).includes(`breaks-${code.service}`);

export const accepts = (code: Code, store: Store): boolean =>
  validates(code, store) && isFit(code, inputOf(code, store));

/** The real validator and hook. Their messages quote their input, and what `others` gives: the values of the whole process. */
export function liveOptionsOf(code: Code, others: () => string, applied: (root: unknown) => void): LiveOptions<object> {
  const apply = (value: object): void => {
    const root = withValue({}, code.path, value);
    if (!isFit(code, root)) throw new Error(`cannot use ${canonical(value)} beside ${others()}`);
    applied(root);
  };
  const options = { reveal: code.reveal, apply };
  if (code.validator === 'none') return options;
  return { ...options, validate: code.validator === 'class' ? classOf(code) : zodOf(code, others) };
}

function zodOf(code: Code, others: () => string): z.ZodType<object> {
  const objectAt = (path: string): z.ZodObject => {
    const below = declaredLeaves(code).filter((leaf) => isWithin(leaf, path));
    const prefix = path === '' ? '' : `${path}/`;
    const fields = below.map((leaf): [string, z.ZodType] => {
      const [name = '', ...rest] = leaf.slice(prefix.length).split('/');
      return [name, rest.length === 0 ? z.string().default(DEFAULT) : objectAt(prefix + name).prefault({})];
    });
    return z.object(Object.fromEntries(fields));
  };
  return objectAt(code.path).refine(
    (value) =>
      Object.values(usedOf(code, withValue({}, code.path, value))).every((text) => isValid(code.release, text)),
    { error: ({ input }) => `${canonical(input)} does not go with ${others()}` },
  );
}

const IsValid = (release: Code['release']): PropertyDecorator =>
  ValidateBy({
    name: 'isValid',
    validator: {
      validate: (text) => isValid(release, text),
      defaultMessage: (context) => `is wrong in ${canonical(context?.object)}`,
    },
  });

class Limits {
  @IsValid(1) max = DEFAULT;
  @IsValid(1) min = DEFAULT;
}

class NewLimits {
  @IsValid(2) maximum = DEFAULT;
  @IsValid(2) min = DEFAULT;
}

/** Only for the path `limits`. */
const classOf = ({ release }: Code): new () => object => (release === 1 ? Limits : NewLimits);
