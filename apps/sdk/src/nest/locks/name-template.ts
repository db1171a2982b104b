import { InvalidArgumentError } from '../../errors/latchkey-error.js';

/** A colon that follows a letter, digit or underscore is literal, as in `orders:all`. */
const PLACEHOLDER = /(?<![\p{L}\d_]):([\p{L}\d_$]+(?:\.[\p{L}\d_$]+)*)/gu;
const POSITION = /^\d+(\.|$)/;

/**
 * Returns a function that fills placeholders such as `:0` and `:1.id` from a call's arguments.
 * @param label the method, for messages
 * @throws InvalidArgumentError if a placeholder is no position. As plain text, it would give all arguments one lock
 */
export function compileName(template: string, label: string): (args: readonly unknown[]) => string {
  const invalid = (path: string, problem: string): InvalidArgumentError =>
    new InvalidArgumentError(`lock name '${template}' on ${label}: :${path} ${problem}`, { details: { field: path } });
  for (const [, path = ''] of template.matchAll(PLACEHOLDER))
    if (!POSITION.test(path))
      throw invalid(
        path,
        'is not the position of an argument. Pass a function, as in @Locked((id: string) => `orders/${id}`), or write a position such as :0 or :0.id',
      );
  return (args) =>
    template.replaceAll(PLACEHOLDER, (_placeholder, path: string) => {
      const [position, ...keys] = path.split('.');
      const value = keys.reduce(propertyOf, args[Number(position)]);
      if (!isNamePart(value)) throw invalid(path, `must be a number or a non-empty string; found ${describe(value)}`);
      return String(value);
    });
}

/** The text before the first placeholder. */
export const fixedStartOf = (template: string): string => template.split(PLACEHOLDER)[0] ?? '';

const isNamePart = (value: unknown): boolean =>
  (typeof value === 'string' && value !== '') || typeof value === 'bigint' || Number.isFinite(value);

const describe = (value: unknown): string =>
  typeof value === 'object' && value !== null ? 'an object' : value === '' ? 'an empty string' : String(value);

const propertyOf = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;
