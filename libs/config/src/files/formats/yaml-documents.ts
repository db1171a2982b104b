import { Composer, CST, Lexer, Parser, YAMLParseError, type YAMLError } from 'yaml';
import { MAX_FILE_DEPTH } from '../limits.js';
import type { SourceFile } from '../source-file.js';
import { YAML_OPTIONS, YamlChunks } from './yaml-chunks.js';

const TOKENS_PER_CHUNK = 8_192;
/** The exact limit is checked on the values. This one only keeps the parser's stack small. */
const MAX_OPEN_TOKENS = 16 * MAX_FILE_DEPTH;

/** `contents` is a node of the library, in which plain values stand for the scalars that need no further check. */
export type YamlDocument = { readonly contents: unknown; readonly offset: number; readonly isYaml11: boolean };

/**
 * The documents that are not empty. The library's `parseAllDocuments` takes up to 600 times the size of the text, because it keeps all
 * tokens until a document ends.
 * @throws ConfigFileError
 */
export function yamlDocuments(file: SourceFile, tokensPerChunk: number = TOKENS_PER_CHUNK): YamlDocument[] {
  const chunks = new YamlChunks();
  const documents: YamlDocument[] = [];
  for (const document of new Composer(YAML_OPTIONS).compose(tokensOf(file, chunks, tokensPerChunk))) {
    const [problem] = [...document.errors, ...document.warnings];
    // Reading stops at a problem in a chunk, which may cause others after it.
    if (problem !== undefined && problem.pos[0] <= (chunks.problem?.pos[0] ?? Infinity)) throw invalid(file, problem);
    if (!isNull(document.contents))
      documents.push({
        contents: chunks.lean(document.contents),
        offset: document.range[0],
        isYaml11: document.directives.yaml.version === '1.1',
      });
  }
  if (chunks.problem !== undefined) throw invalid(file, chunks.problem);
  return documents;
}

const isNull = (node: object | null): boolean => node === null || ('value' in node && node.value === null);

const invalid = (file: SourceFile, { message, code, pos }: YAMLError): Error =>
  file.syntaxError(`invalid YAML: ${file.quote(message, code.toLowerCase().replaceAll('_', ' '))}`, pos[0]);

function* tokensOf(file: SourceFile, chunks: YamlChunks, tokensPerChunk: number): Generator<CST.Token> {
  const parser = new Parser();
  let directives: CST.Token[] = [];
  let count = 0;
  for (const lexeme of new Lexer().lex(file.text)) {
    for (const token of parser.next(lexeme)) {
      chunks.hasYaml11 ||= token.type === 'directive' && /^%YAML\s+1\.1\b/.test(token.source);
      if (token.type === 'directive') directives.push(token);
      else if (token.type === 'document') directives = [];
      yield token;
      // Stops at the first invalid token, because the library would create an error with a stack trace for each.
      if (token.type !== 'error') continue;
      chunks.problem ??= new YAMLParseError([token.offset, token.offset], 'UNEXPECTED_TOKEN', token.message);
      return yield* parser.end();
    }
    count += 1;
    if (count % tokensPerChunk !== 0) continue;
    if (parser.stack.length > MAX_OPEN_TOKENS)
      throw file.error(`nested deeper than ${MAX_FILE_DEPTH} levels`, parser.offset);
    for (const open of parser.stack) if (CST.isCollection(open)) chunks.takeFrom(open, directives);
    if (chunks.problem !== undefined) break;
  }
  yield* parser.end();
}
