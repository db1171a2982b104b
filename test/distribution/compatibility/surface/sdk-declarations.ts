import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import ts from 'typescript';

/** Declaration files by their path from the repository root. */
export type Declarations = ReadonlyMap<string, string>;

/** The declaration file behind each import specifier, such as `@latchkey/sdk/nest`. */
export type EntryPoints = Readonly<Record<string, string>>;

const FILE_MARKER = '// @filename: ';

const ALIASES: EntryPoints = {
  '@latchkey/sdk': 'apps/sdk/src/index.d.ts',
  '@latchkey/sdk-core': 'apps/sdk/src/core.d.ts',
};

type Manifest = { readonly name: string; readonly exports: Record<string, string | { types?: string }> };

const readManifests = (root: string): (Manifest & { readonly folder: string })[] =>
  ['apps/sdk', '.'].map((folder) => ({
    ...(JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8')) as Manifest),
    folder,
  }));

/** Every specifier that the packages export, including `latchkey/sdk`, whose declarations are those of `@latchkey/sdk`. */
export function readSubpaths(root: string): string[] {
  return readManifests(root).flatMap(({ name, exports }) => Object.keys(exports).map((path) => posix.join(name, path)));
}

/** Reads the `exports` of both packages in the checkout at `root`. */
export function readEntryPoints(root: string): EntryPoints {
  const entryPoints: Record<string, string> = {};
  for (const { folder, name, exports } of readManifests(root)) {
    for (const [subpath, target] of Object.entries(exports)) {
      const file = typeof target === 'string' ? target : target.types?.replace('dist/types/', '');
      if (file?.endsWith('.ts'))
        entryPoints[posix.join(name, subpath)] = posix.join(folder, file).replace(/(\.d)?\.ts$/, '.d.ts');
    }
  }
  return entryPoints;
}

/** Emits the declarations that the entry points reach, in the checkout at `root`. */
export function emitDeclarations(root: string, entryPoints: EntryPoints): Declarations {
  const reached = new Set(Object.values(entryPoints));
  const sources = [...reached].map((path) => join(root, path.replace(/\.d\.ts$/, '.ts')));
  const { config } = ts.readConfigFile(join(root, 'tsconfig.json'), ts.sys.readFile);
  const { options } = ts.parseJsonConfigFileContent({ ...config, include: [] }, ts.sys, root);
  const program = ts.createProgram(sources, {
    ...options,
    rootDir: root,
    outDir: root,
    declaration: true,
    emitDeclarationOnly: true,
    noEmit: false,
    noCheck: true,
    removeComments: true,
    incremental: false,
  });
  const declarations = new Map<string, string>();
  for (const path of reached) {
    const source = program.getSourceFile(join(root, path.replace(/\.d\.ts$/, '.ts')));
    if (source !== undefined) program.emit(source, (_path, text) => declarations.set(path, text));
    const text = declarations.get(path);
    if (text === undefined) throw new Error(`no declarations were emitted for ${path}`);
    for (const { fileName } of ts.preProcessFile(text).importedFiles) {
      const imported = resolveDeclaration(path, fileName);
      if (imported !== null) reached.add(imported);
    }
  }
  return declarations;
}

/** Returns null for a module outside the repository. */
export function resolveDeclaration(importer: string, specifier: string): string | null {
  if (specifier.startsWith('@latchkey/'))
    return ALIASES[specifier] ?? specifier.replace(/^@latchkey\/([^/]+)(.*)/, 'libs/$1/src$2/index.d.ts');
  return specifier.startsWith('.') ? posix.join(importer, '..', specifier.replace(/\.js$/, '.d.ts')) : null;
}

export function formatDeclarations(declarations: Declarations): string {
  return [...declarations].map(([path, text]) => `${FILE_MARKER}${path}\n${text}`).join('');
}

export function parseDeclarations(text: string): Declarations {
  const files = text.split(FILE_MARKER).slice(1);
  return new Map(files.map((file) => [file.slice(0, file.indexOf('\n')), file.slice(file.indexOf('\n') + 1)]));
}
