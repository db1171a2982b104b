import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { resolveDeclaration, type Declarations, type EntryPoints } from './sdk-declarations.js';
import { TypeComparison } from './type-comparison.js';

/** Does not exist on disk. It lies inside the checkout so that packages resolve. */
const VIRTUAL = fileURLToPath(new URL('virtual', import.meta.url));
const OPTIONS: ts.CompilerOptions = {
  strict: true,
  target: ts.ScriptTarget.ES2023,
  module: ts.ModuleKind.Preserve,
  lib: ['lib.es2023.d.ts', 'lib.esnext.disposable.d.ts'],
  types: ['node'],
};
const libraryFiles = new Map<string, ts.SourceFile | undefined>();

export type PackageSurface = { readonly entryPoints: EntryPoints; readonly declarations: Declarations };
type Export = { readonly symbol: ts.Symbol; readonly isValue: boolean };

/** Lists what `current` has removed from the exports of the packages, or narrowed in them. */
export function sdkBreaks(released: PackageSurface, current: PackageSurface): string[] {
  const program = createProgram({ released: released.declarations, current: current.declarations });
  const checker = program.getTypeChecker();
  const comparison = new TypeComparison(
    checker,
    (symbol) => symbol.declarations?.[0]?.getSourceFile().fileName.startsWith(VIRTUAL) === false,
  );
  const exportsOf = (side: string, entryPoints: EntryPoints): [string, Export][] =>
    Object.entries(entryPoints).flatMap(([specifier, path]) =>
      exportsOfFile(program, join(side, path)).map(([name, item]): [string, Export] => [`${specifier} ${name}`, item]),
    );
  const currentExports = new Map(exportsOf('current', current.entryPoints));
  return exportsOf('released', released.entryPoints).flatMap(([name, before]) => {
    const after = currentExports.get(name);
    if (after === undefined) return [`${name}: removed`];
    if (before.isValue && !after.isValue) return [`${name}: exported as a type only`];
    // Where an exported type is a parameter or a result, it is checked there, in the direction that applies.
    const breaks = before.isValue
      ? comparison.breaks(checker.getTypeOfSymbol(before.symbol), checker.getTypeOfSymbol(after.symbol), 'output')
      : comparison.breaks(
          checker.getDeclaredTypeOfSymbol(before.symbol),
          checker.getDeclaredTypeOfSymbol(after.symbol),
          'unknown',
        );
    return breaks.map((problem) => name + problem);
  });
}

function exportsOfFile(program: ts.Program, path: string): [string, Export][] {
  const checker = program.getTypeChecker();
  const entry = program.getSourceFile(join(VIRTUAL, path));
  const module = entry && checker.getSymbolAtLocation(entry);
  if (module === undefined) throw new Error(`the entry point ${path} is missing`);
  return checker.getExportsOfModule(module).map((exported) => {
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    if (checker.isUnknownSymbol(symbol)) throw new Error(`the export ${exported.name} of ${path} does not resolve`);
    const isTypeOnly = exported.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration) ?? false;
    return [exported.name, { symbol, isValue: (symbol.flags & ts.SymbolFlags.Value) !== 0 && !isTypeOnly }];
  });
}

/** Both sides are in one program, so that they share `Promise`, `AbortSignal` and the other library types. */
function createProgram(sides: Readonly<Record<string, Declarations>>): ts.Program {
  const files = new Map<string, string>();
  for (const [side, declarations] of Object.entries(sides)) {
    for (const [path, text] of declarations) {
      const withoutAliases = text.replaceAll(/(?<=(?:from |import\()['"])@latchkey\/[\w/-]+/g, (alias) =>
        `./${relative(dirname(path), resolveDeclaration(path, alias) ?? '')}`.replace(/\.d\.ts$/, '.js'),
      );
      files.set(join(VIRTUAL, side, path), withoutAliases);
    }
  }
  const disk = ts.createCompilerHost(OPTIONS);
  return ts.createProgram([...files.keys()], OPTIONS, {
    ...disk,
    directoryExists: (path) => path.startsWith(VIRTUAL) || ts.sys.directoryExists(path),
    fileExists: (path) => files.has(path) || disk.fileExists(path),
    getSourceFile: (path, version) => {
      const text = files.get(path);
      if (text !== undefined) return ts.createSourceFile(path, text, version);
      if (!libraryFiles.has(path)) libraryFiles.set(path, disk.getSourceFile(path, version));
      return libraryFiles.get(path);
    },
  });
}
