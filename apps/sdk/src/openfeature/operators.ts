type Arity = readonly [min: number, max: number];

const each = (names: string, arity: Arity): [string, Arity][] => names.split(' ').map((name) => [name, arity]);

/**
 * The operators of JsonLogic and flagd, with the number of arguments that each takes. The evaluator knows a few more, which
 * other implementations of flagd do not.
 */
export const OPERATORS: ReadonlyMap<string, Arity> = new Map([
  ...each('! !!', [1, 1]),
  ...each('var', [0, 2]),
  ...each('== === != !== > >= % in missing_some map filter all none some starts_with ends_with', [2, 2]),
  ...each('< <= substr reduce', [2, 3]),
  ...each('sem_ver', [3, 3]),
  ...each('and or + - max min merge cat missing fractional', [1, Infinity]),
  ...each('if * /', [2, Infinity]),
]);

export const VERSION_COMPARISONS: readonly string[] = ['=', '!=', '<', '<=', '>', '>=', '^', '~'];

const NUMBER = '(0|[1-9][0-9]*)';
const PRERELEASE = `(${NUMBER}|[0-9]*[A-Za-z-][0-9A-Za-z-]*)`;
const BUILD = '[0-9A-Za-z-]+';
/** A semantic version, which flagd lets start with `v` and end after the major or minor number. */
export const VERSION_PATTERN = `^[vV]?${NUMBER}(\\.${NUMBER}(\\.${NUMBER}(-${PRERELEASE}(\\.${PRERELEASE})*)?(\\+${BUILD}(\\.${BUILD})*)?)?)?$`;

/** The evaluator gives up on a `fractional` whose weights add up to more. */
export const MAX_TOTAL_WEIGHT = 2 ** 31 - 1;
