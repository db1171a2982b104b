import type { SchemaViolation } from '@latchkey/contracts';
import { findNodeAtLocation, parseTree, type Node, type ParseError } from 'jsonc-parser';
import { hasCode } from '../api/request.js';

type Span = { readonly offset: number; readonly length: number };

/** Why a value was not saved. `span` is the first part of its text that is at fault. */
export type ValueProblem = { readonly message: string; readonly span: Span | undefined };

export function problemOf(error: Error, text: string): ValueProblem {
  const syntaxErrors: ParseError[] = [];
  const root = parseTree(text, syntaxErrors, { disallowComments: true });
  const lineOf = (span: Span | undefined): string =>
    span === undefined ? '' : `Line ${text.slice(0, span.offset).split('\n').length}: `;
  if (error.name === 'SyntaxError') {
    const [span] = syntaxErrors;
    return { message: `${lineOf(span)}not valid JSON (text needs double quotes). ${error.message}`, span };
  }
  const violations = hasCode(error, 'SCHEMA_VIOLATION') ? error.body.details['violations'] : null;
  if (!Array.isArray(violations)) return { message: error.message, span: undefined };
  const problems = violations.map(({ path, message, rule }: SchemaViolation): ValueProblem => {
    const span = nodeAt(root, path);
    return { message: `${lineOf(span)}${path || 'the value'} ${message} (schema rule: ${rule})`, span };
  });
  return { message: problems.map(({ message }) => message).join('\n'), span: problems[0]?.span };
}

/** Follows a JSON Pointer (RFC 6901). */
function nodeAt(root: Node | undefined, pointer: string): Node | undefined {
  let node = root;
  for (const escaped of pointer.split('/').slice(1)) {
    const name = escaped.replaceAll('~1', '/').replaceAll('~0', '~');
    node &&= findNodeAtLocation(node, [node.type === 'array' ? Number(name) : name]);
  }
  return node;
}
