import ts from 'typescript';

/** Whether the user's program supplies values of a type or receives them. Where that is unknown, only removals count. */
type Direction = 'input' | 'output' | 'unknown';

const OPPOSITE = { input: 'output', output: 'input', unknown: 'unknown' } as const;
const { Any, Unknown, Null, Undefined, Void, IndexedAccess, Instantiable, Intersection } = ts.TypeFlags;

/**
 * Compares a released type with its current version. The compiler's assignability does not serve: it rejects new error
 * codes and any class with a private member, and accepts removed options and narrowed method parameters.
 */
export class TypeComparison {
  private readonly results = new Map<ts.Type, Map<ts.Type, Partial<Record<Direction, string[]>>>>();

  constructor(
    private readonly checker: ts.TypeChecker,
    private readonly isFromLibrary: (symbol: ts.Symbol) => boolean,
  ) {}

  /** Each break is a path below the type, followed by what changed there. */
  breaks(before: ts.Type, after: ts.Type, direction: Direction): string[] {
    if (before === after) return [];
    const byType = this.results.get(before) ?? new Map<ts.Type, Partial<Record<Direction, string[]>>>();
    const known = byType.get(after) ?? {};
    this.results.set(before, byType.set(after, known));
    if (known[direction] === undefined) {
      // Ends the recursion in types that refer to themselves.
      known[direction] = [];
      known[direction] = this.compare(before, after, direction);
    }
    return known[direction];
  }

  private compare(before: ts.Type, after: ts.Type, direction: Direction): string[] {
    if (after.flags & Any || (direction === 'output' ? before : after).flags & Unknown) return [];
    // A program may return such a result from a function of its own, or use it in any way.
    if (direction === 'output' && before.flags & (Any | Void))
      return before.flags & Void && this.checker.isTypeAssignableTo(after, before) ? [] : this.changed(before, after);
    if (before.isUnion() || after.isUnion()) return this.compareUnions(before, after, direction);
    if (before.flags & after.flags & IndexedAccess) {
      return this.breaks(
        (before as ts.IndexedAccessType).objectType,
        (after as ts.IndexedAccessType).objectType,
        direction,
      );
    }
    if (before.flags & Instantiable && after.flags & Instantiable) {
      return this.breaks(this.constraintOf(before), this.constraintOf(after), 'input');
    }
    if (isStructured(before) && isStructured(after)) return this.compareObjects(before, after, direction);
    const widens = direction !== 'output' && this.checker.isTypeAssignableTo(before, after);
    const refines = direction !== 'input' && this.checker.isTypeAssignableTo(after, before);
    return widens || refines ? [] : this.changed(before, after);
  }

  private compareUnions(before: ts.Type, after: ts.Type, direction: Direction): string[] {
    const [released, current] = [membersOf(before), membersOf(after)];
    const lost = released
      .filter((member) => direction === 'input' || !(member.flags & (Null | Undefined)))
      .flatMap((member) => {
        const results = current.map((candidate) => this.breaks(member, candidate, direction));
        if (results.some((result) => result.length === 0)) return [];
        const detailed = results.filter((result) => !result[0]?.startsWith(':'));
        return nearest(detailed) ?? [`: no longer includes ${this.checker.typeToString(member)}`];
      });
    if (lost.length > 0 || direction !== 'output') return lost;
    // A result may gain codes and variants, but no value of another kind, such as null.
    const isExpected = (member: ts.Type): boolean =>
      (member.isStringLiteral() && released.some((old) => old.isStringLiteral())) ||
      (isStructured(member) && released.filter(isStructured).length > 1) ||
      released.some((old) => this.breaks(old, member, direction).length === 0);
    return current.every(isExpected) ? [] : this.changed(before, after);
  }

  private compareObjects(before: ts.Type, after: ts.Type, direction: Direction): string[] {
    const symbol = before.getSymbol();
    if (
      symbol !== undefined &&
      symbol.flags & (ts.SymbolFlags.Interface | ts.SymbolFlags.Class) &&
      this.isFromLibrary(symbol)
    ) {
      if (symbol !== after.getSymbol()) return this.changed(before, after);
      const current = this.typeArgumentsOf(after);
      return this.typeArgumentsOf(before).flatMap((type, at) =>
        under('<>', this.breaks(type, current[at] ?? type, direction)),
      );
    }
    // Programs construct errors. All other classes are constructed by the SDK, from internal parts.
    const constructors = before
      .getConstructSignatures()
      .filter((signature) => signature.getReturnType().getProperty('stack'));
    const [index, currentIndex] = [before.getStringIndexType(), after.getStringIndexType()];
    return [
      ...this.compareProperties(before, after, direction),
      ...this.compareOverloads(before.getCallSignatures(), after.getCallSignatures(), direction),
      ...this.compareOverloads(constructors, after.getConstructSignatures(), direction),
      ...(index ? under('[string]', currentIndex ? this.breaks(index, currentIndex, direction) : [': removed']) : []),
    ];
  }

  private compareProperties(before: ts.Type, after: ts.Type, direction: Direction): string[] {
    const [released, current] = [this.publicProperties(before), this.publicProperties(after)];
    // A program cannot implement a class with private members, so it passes only instances that the SDK gave it.
    if (direction === 'input' && released.size < before.getProperties().length)
      return this.compareProperties(before, after, 'output');
    const breaks = [...released].flatMap(([name, property]) => {
      const match = current.get(name);
      if (match === undefined) return [`.${name}: removed`];
      return under(`.${name}`, this.breaks(this.typeOf(property), this.typeOf(match), direction));
    });
    if (direction !== 'input') return breaks;
    const required = [...current].filter(([name, property]) => isRequired(property) && !isRequired(released.get(name)));
    return [...breaks, ...required.map(([name]) => `.${name}: now required`)];
  }

  private compareOverloads(
    before: readonly ts.Signature[],
    after: readonly ts.Signature[],
    direction: Direction,
  ): string[] {
    return before.flatMap(
      (signature) =>
        shortest(after.map((candidate) => this.compareSignatures(signature, candidate, direction))) ?? ['(): removed'],
    );
  }

  private compareSignatures(before: ts.Signature, after: ts.Signature, direction: Direction): string[] {
    const breaks = before.parameters.flatMap((parameter, at) => {
      const match = after.parameters[at];
      return under(
        `(${parameter.name})`,
        match ? this.breaks(this.typeOf(parameter), this.typeOf(match), OPPOSITE[direction]) : [': removed'],
      );
    });
    if (direction === 'output' && requiredCount(after) > requiredCount(before))
      breaks.push('(): requires more arguments');
    if ((after.typeParameters?.length ?? 0) < (before.typeParameters?.length ?? 0))
      breaks.push('(): lost a type parameter');
    // An override or a test double written for a result of `unknown` may return anything.
    const [result, currentResult] = [before.getReturnType(), after.getReturnType()];
    if (result.flags & Unknown && !(currentResult.flags & (Any | Unknown)))
      breaks.push(...under('()', this.changed(result, currentResult)));
    return [...breaks, ...under('()', this.breaks(result, currentResult, direction))];
  }

  private publicProperties(type: ts.Type): Map<string, ts.Symbol> {
    const properties = type.getProperties().filter(({ name, valueDeclaration }) => {
      const modifiers = valueDeclaration ? ts.getCombinedModifierFlags(valueDeclaration) : 0;
      return !name.startsWith('#') && !(modifiers & ts.ModifierFlags.NonPublicAccessibilityModifier);
    });
    return new Map(properties.map((property) => [this.checker.symbolToString(property), property]));
  }

  private typeOf(symbol: ts.Symbol): ts.Type {
    return this.checker.getTypeOfSymbol(symbol);
  }

  private typeArgumentsOf(type: ts.Type): readonly ts.Type[] {
    return 'target' in type ? this.checker.getTypeArguments(type as ts.TypeReference) : [];
  }

  private constraintOf(type: ts.Type): ts.Type {
    return this.checker.getBaseConstraintOfType(type) ?? this.checker.getUnknownType();
  }

  private changed(before: ts.Type, after: ts.Type): string[] {
    return [`: changed from ${this.checker.typeToString(before)} to ${this.checker.typeToString(after)}`];
  }
}

const membersOf = (type: ts.Type): readonly ts.Type[] => (type.isUnion() ? type.types : [type]);
const isStructured = (type: ts.Type): boolean => (type.flags & (ts.TypeFlags.Object | Intersection)) !== 0;
const isRequired = (property?: ts.Symbol): boolean =>
  property !== undefined && !(property.flags & ts.SymbolFlags.Optional);
const under = (path: string, breaks: readonly string[]): string[] => breaks.map((problem) => path + problem);
const shortest = (results: readonly string[][]): string[] | undefined =>
  results.toSorted((a, b) => a.length - b.length)[0];
/** Many breaks below one property leave a type nearer to its successor than to another member of its union. */
const nearest = (results: readonly string[][]): string[] | undefined =>
  results.toSorted((a, b) => changedPropertyCount(a) - changedPropertyCount(b) || a.length - b.length)[0];
const changedPropertyCount = (breaks: readonly string[]): number =>
  new Set(breaks.map((problem) => /^\.?\w*/.exec(problem)?.[0])).size;

function requiredCount({ parameters }: ts.Signature): number {
  return parameters.filter(
    ({ valueDeclaration: node }) => node && ts.isParameter(node) && !node.questionToken && !node.dotDotDotToken,
  ).length;
}
