import { join, posix, relative } from 'node:path';
import ts from 'typescript';

/** Declaration files by their path from the repository root. */
export type Declarations = ReadonlyMap<string, string>;

export const SDK_ENTRY = 'apps/sdk/src/index.d.ts';
const FILE_MARKER = '// @filename: ';

/** Emits the declarations that the SDK's entry point reaches, in the checkout at `root`. */
export function emitDeclarations(root: string): Declarations {
  const { config } = ts.readConfigFile(join(root, 'tsconfig.json'), ts.sys.readFile);
  const { options } = ts.parseJsonConfigFileContent({ ...config, include: [] }, ts.sys, root);
  const program = ts.createProgram([join(root, 'apps/sdk/src/index.ts')], {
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
  const emitted = new Map<string, string>();
  program.emit(undefined, (path, text) => emitted.set(relative(root, path), text));

  const reached = new Set([SDK_ENTRY]);
  const declarations = new Map<string, string>();
  for (const path of reached) {
    const text = emitted.get(path);
    if (text === undefined) throw new Error(`no declarations were emitted for ${path}`);
    declarations.set(path, text);
    for (const { fileName } of ts.preProcessFile(text).importedFiles) {
      const imported = resolveDeclaration(path, fileName);
      if (imported !== null) reached.add(imported);
    }
  }
  return declarations;
}

/** Returns null for a module outside the repository. */
export function resolveDeclaration(importer: string, specifier: string): string | null {
  if (specifier.startsWith('@latchkey/')) return `libs/${posix.basename(specifier)}/src/index.d.ts`;
  return specifier.startsWith('.') ? posix.join(importer, '..', specifier.replace(/\.js$/, '.d.ts')) : null;
}

export function formatDeclarations(declarations: Declarations): string {
  return [...declarations].map(([path, text]) => `${FILE_MARKER}${path}\n${text}`).join('');
}

export function parseDeclarations(text: string): Declarations {
  const files = text.split(FILE_MARKER).slice(1);
  return new Map(files.map((file) => [file.slice(0, file.indexOf('\n')), file.slice(file.indexOf('\n') + 1)]));
}
