import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { compileFunction } from 'node:vm';
import ts from 'typescript';
import { mutate } from '../../../tools/mutation/apply-mutant.mjs';

type Edit = Parameters<typeof mutate>[0];
type AdapterMutant = { readonly defect: string; readonly check: string; readonly edits: readonly Edit[] };

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');
const compiled = new Map<string, string>();

/**
 * Reads `mutants/<port>.txt`, which has a paragraph for each mutant:
 *
 *     the defect => the start of the name of the check that must fail
 *     @ the file of this and all later edits, if it changes
 *     - text that occurs once in the file
 *     + its replacement, on any number of lines, in which … stands for that text
 */
export function mutantsOf(port: string): AdapterMutant[] {
  let file = '';
  const paragraphs = read(`mutants/${port}.txt`).trim().split('\n\n');
  return paragraphs.map((paragraph) => {
    const [title = '', ...lines] = paragraph.split('\n');
    const [defect = '', check = ''] = title.split(' => ');
    const edits: (Edit & { replace: string })[] = [];
    for (const line of lines) {
      const [text, edit] = [line.slice(2), edits.at(-1)];
      if (line.startsWith('@ ')) file = text;
      else if (line.startsWith('- ')) edits.push({ id: defect, breaks: check, file, find: text, replace: '' });
      else if (line.startsWith('+ ') && edit !== undefined) edit.replace += `${text.split('…').join(edit.find)} `;
      else throw new SyntaxError(`mutants/${port}.txt: unexpected line: ${line}`);
    }
    return { defect, check, edits };
  });
}

/**
 * Evaluates a private copy of a module and its relative imports. Libraries are shared, so that `instanceof` works on their errors.
 * @throws RangeError if the text of an edit does not occur exactly once
 */
export async function importEdited(file: string, edits: readonly Edit[]): Promise<object> {
  let source = read(`../../../${file}`);
  for (const edit of edits) if (edit.file === file) source = mutate(edit, source);
  const code = compiled.get(source) ?? compile(source);
  compiled.set(source, code);
  const imports = new Map<string, unknown>();
  for (const [, name = ''] of code.matchAll(/require\("(.+?)"\)/g)) {
    const sibling = posix.join(file, '..', name.replace(/\.js$/, '.ts'));
    imports.set(name, await (name.startsWith('.') ? importEdited(sibling, edits) : import(name)));
  }
  const exports = {};
  compileFunction(code, ['exports', 'require'])(exports, (name: string) => imports.get(name));
  return exports;
}

function compile(source: string): string {
  const errors: ts.Diagnostic[] = [];
  const code = ts.transpile(
    source,
    { module: ts.ModuleKind.CommonJS, target: ts.ScriptTarget.ES2022 },
    undefined,
    errors,
  );
  if (errors[0] !== undefined) throw new SyntaxError(ts.flattenDiagnosticMessageText(errors[0].messageText, '\n'));
  return code;
}
