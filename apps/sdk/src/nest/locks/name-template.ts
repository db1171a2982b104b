import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import { labelOf } from '../method-wrapper.js';
import { lockParameters } from './current-lock.js';
import { bindingsOf, isRenamed, mayHaveHadName, parametersOf, type Source } from './parameters.js';

/** A colon that follows a letter or digit is literal, as in `orders:all`. */
const PLACEHOLDER = /(?<![\p{L}\d_]):([\p{L}\d_$]+(?:\.[\p{L}\d_$]+)*)/gu;
/** Where `@Param('id')`, `@Query`, `@Body`, `@Payload` and `@Args` record their arguments. */
const ROUTE_ARGUMENTS = '__routeArguments__';

export type Warn = (message: string) => void;
/** Where a placeholder's value is, and why another value could be meant. */
type Match = Source & { readonly doubt?: string | undefined };

/**
 * Returns a function that fills the template's placeholders from a call's arguments, and warns where it has to guess. Call it while
 * decorators are being applied: until the last has run, the prototype holds the original method, whose parameter names no wrapper hides.
 */
export function compileName(
  template: string,
  prototype: object,
  key: string | symbol,
): (args: readonly unknown[], warn: Warn) => string {
  const find = finderFor(prototype, key);
  const subject = `lock name '${template}' on ${labelOf(prototype, key)}`;
  return (args, warn) =>
    template.replaceAll(PLACEHOLDER, (placeholder, path: string) => {
      const [root = '', ...keys] = path.split('.');
      const { index, property, doubt } = find(root, args);
      const properties = property === undefined ? keys : [property, ...keys];
      const value = properties.reduce(propertyOf, args[index]);
      if (!((typeof value === 'string' && value !== '') || typeof value === 'bigint' || Number.isFinite(value)))
        throw new InvalidArgumentError(
          `${subject}: ${placeholder} must name an argument, or a property of the first, that is a number or a non-empty string; found ${describe(value)}`,
          { details: { field: path } },
        );
      if (doubt !== undefined) {
        const used = `:${[index, ...properties].join('.')}`;
        warn(`${subject}: ${placeholder} is taken to mean ${used}, but ${doubt}; name the argument by its position`);
      }
      return String(value);
    });
}

function finderFor(prototype: object, key: string | symbol): (name: string, args: readonly unknown[]) => Match {
  const parameters = parametersOf(Reflect.get(prototype, key));
  const bindings = bindingsOf(parameters);
  const destructured = bindings.filter(({ property }) => property !== undefined);

  /** Whether a name that is taken for a property of the first argument could refer to another argument. */
  const hasRival = (name: string, args: readonly unknown[]): boolean =>
    args.some(
      (argument, index) =>
        index > 0 &&
        !lockParameters(prototype, key).includes(index) &&
        (mayHaveHadName(parameters, index, name) || propertyOf(argument, name) !== undefined),
    );

  return (name, args) => {
    if (/^\d+$/.test(name)) return { index: Number(name) };
    const renamed = bindings.find((binding) => isRenamed(binding.name, name));
    const exact = bindings.find((binding) => binding.name === name && binding.property === undefined);
    // `(id, id2)` becomes `(id2, id22)`.
    const isShifted = renamed !== undefined && /\d$/.test(name);
    if (exact !== undefined)
      return { ...exact, doubt: isShifted ? 'a bundler may have renamed the parameters' : undefined };
    const bound: Record<string, { index: number; data?: unknown }> =
      Reflect.getMetadata(ROUTE_ARGUMENTS, prototype.constructor, key) ?? {};
    const indexes = Object.values(bound).flatMap(({ data, index }) => (data === name ? index : []));
    if (indexes.length > 0) return { index: Math.min(...indexes) };
    const found =
      destructured.find((each) => each.name === name) ?? destructured.find((each) => each.property === name);
    if (found !== undefined) {
      const isInFirst = found.index > 0 && propertyOf(args[0], name) !== undefined;
      return {
        ...found,
        doubt: isInFirst ? `the first argument has ${name} too, which Latchkey 0.2 locks` : undefined,
      };
    }
    if (renamed !== undefined)
      return { ...renamed, doubt: `that is called ${renamed.name}, as if a bundler had renamed it` };
    return { index: 0, property: name, doubt: hasRival(name, args) ? 'another argument could be meant' : undefined };
  };
}

const describe = (value: unknown): string =>
  typeof value === 'object' && value !== null ? 'an object' : value === '' ? 'an empty string' : String(value);

const propertyOf = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;
