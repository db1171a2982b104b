const COMMENT_OR_STRING = /\/\*.*?\*\/|\/\/[^\n]*|(["'`])(?:\\.|(?!\1)[^\\])*\1/gs;
/** What minifiers and compilers for old targets leave of a name: `e`, `_x2`, `_0`, `id_1`. */
const GENERATED_NAME = /^(.{1,2}|_x?\d+|.+_\d+)$/;

/** An argument, or a property of it. */
export type Source = { readonly index: number; readonly property?: string };
/** A variable that a parameter declares. */
export type Binding = Source & { readonly name: string };

/** The source text of each parameter, without comments and strings. */
export function parametersOf(method: unknown): readonly string[] {
  return listAfter('(', String(method).replaceAll(COMMENT_OR_STRING, '')).filter((parameter) => parameter !== '');
}

/** `{ orderId: id }` binds the property `orderId` to the name `id`. */
export function bindingsOf(parameters: readonly string[]): readonly Binding[] {
  return parameters.flatMap((parameter, index): Binding[] => {
    if (!parameter.startsWith('{')) return [{ index, name: nameOf(parameter) }];
    return listAfter('{', parameter).map((item) => {
      const [property = '', name = property] = nameOf(item).split(/\s*:\s*/);
      return { index, property, name };
    });
  });
}

/** A bundler adds a number to a parameter that hides another variable: `id2` in esbuild, `id1` in SWC, `id$1` in Rollup, `id_1` in tsc. */
export const isRenamed = (actual: string, name: string): boolean =>
  actual.startsWith(name) && /^[$_]?\d+$/.test(actual.slice(name.length));

/** Whether the parameter resembles the name, or the build has not kept the names. */
export function mayHaveHadName(parameters: readonly string[], index: number, name: string): boolean {
  const parameter = parameters[index];
  if (parameters.length === 0 || parameters.some((each) => each.startsWith('...'))) return true;
  if (parameter === undefined) return false;
  const names = parameters.map(nameOf).filter((each) => !/^[{[]/.test(each));
  const isGenerated = names.length > 0 && names.every((each) => GENERATED_NAME.test(each));
  return isGenerated || parameter.toLowerCase().includes(name.toLowerCase());
}

/** The comma-separated items after the first `bracket`, up to the one that closes it. */
function listAfter(bracket: string, code: string): readonly string[] {
  const items = [''];
  let depth = 0;
  for (const character of code.slice(code.indexOf(bracket) + 1)) {
    if ('([{'.includes(character)) depth += 1;
    if (')]}'.includes(character)) depth -= 1;
    if (depth < 0) break;
    if (depth === 0 && character === ',') items.push('');
    else items[items.length - 1] += character;
  }
  return items.map((item) => item.trim());
}

/** Without a default value. */
const nameOf = (item: string): string => item.replace(/=.*/s, '').trim();
