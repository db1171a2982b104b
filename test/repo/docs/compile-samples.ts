import { join } from 'node:path';
import ts from 'typescript';
import { readSource, ROOT } from '../rules/source-files.js';
import { type CodeBlock, codeBlocks, type Document } from './documents.js';

/** Names that any sample may use without declaring them. */
const PRELUDE = `
declare const latchkey: import('@latchkey/sdk').Latchkey;
declare const pool: import('pg').Pool;
declare function doWork(...args: unknown[]): Promise<void>;
declare function chargeCustomer(call: { signal: AbortSignal; fencingToken: number }): Promise<void>;
`;

/** The repository's options, reduced to plain `strict`, with the published entry points mapped to their sources. */
function compilerOptions(): ts.CompilerOptions {
  const { options } = ts.convertCompilerOptionsFromJson(JSON.parse(readSource('tsconfig.json')).compilerOptions, ROOT);
  const paths: ts.MapLike<string[]> = { 'latchkey/*': [join(ROOT, 'apps/server/src/package/*.ts')] };
  for (const [name, files] of Object.entries(options.paths ?? {})) paths[name] = files.map((file) => join(ROOT, file));
  for (const [subpath, file] of Object.entries<string>(JSON.parse(readSource('apps/sdk/package.json')).exports)) {
    paths[`@latchkey/sdk${subpath.slice(1)}`] = [join(ROOT, 'apps/sdk', file)];
  }
  return {
    ...options,
    paths,
    noUnusedLocals: false,
    noUnusedParameters: false,
    noPropertyAccessFromIndexSignature: false,
    moduleDetection: ts.ModuleDetectionKind.Force,
  };
}

export function samplesOf(pages: readonly Document[]): CodeBlock[] {
  // That package needs Nest 11, so test/distribution/packages/neighbours.release.test.ts compiles and runs its sample.
  return pages
    .flatMap((page) => codeBlocks(page, /^(ts|typescript)$/))
    .filter(({ text }) => !text.includes("from '@openfeature/nestjs-sdk'"));
}

/** Type-checks each sample as a module of one program. Returns the errors as `page:line: message`. */
export function compileSamples(samples: readonly CodeBlock[]): string[] {
  const files = new Map<string, CodeBlock>();
  for (const sample of samples) {
    // Each page is a folder, so that its samples can import the files of that page. A later version of a file gets another name.
    const named = join(
      ROOT,
      'docs/samples',
      sample.path,
      /file=(\S+)/.exec(sample.info ?? '')?.[1] ?? `${sample.line}.ts`,
    );
    files.set(files.has(named) ? named.replace(/ts$/, `${sample.line}.ts`) : named, sample);
  }
  files.set(join(ROOT, 'docs/prelude.d.ts'), { path: 'prelude', line: 0, text: PRELUDE });
  const options = compilerOptions();
  const host = ts.createCompilerHost(options);
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
  host.readFile = (name): string | undefined => files.get(name)?.text ?? ts.sys.readFile(name);
  host.fileExists = (name): boolean => files.has(name) || ts.sys.fileExists(name);
  host.directoryExists = (name): boolean => name.startsWith(join(ROOT, 'docs/samples')) || ts.sys.directoryExists(name);
  const program = ts.createProgram([...files.keys()], options, host);

  return [...files].flatMap(([name, sample]) => {
    const file = program.getSourceFile(name);
    if (file === undefined) throw new Error(`${sample.path}:${sample.line} was not loaded`);
    return [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)].map((error) => {
      const line = sample.line + 1 + file.getLineAndCharacterOfPosition(error.start ?? 0).line;
      return `${sample.path}:${line}: ${ts.flattenDiagnosticMessageText(error.messageText, ' ')}`;
    });
  });
}
