import { ApiError } from '../api/request.js';
import type { Edit } from './edit.js';
import { describeViolation, violationsOf } from './namespace-api.js';
import { jsonOf, lineOf } from './typed-input.js';

/** Attributes the node's refusal of a request to those of its edits that caused it. */
export function refusalsOf(error: Error, edits: readonly Edit[]): ReadonlyMap<Edit, string> {
  if (!(error instanceof ApiError)) return new Map();
  const violations = violationsOf(error);
  const [, index, cause] = /^changes\[(\d+)\]\.?(.*)/s.exec(error.message) ?? [];
  const [inexact, literal] = /the number (\S+) cannot be stored exactly/.exec(error.message) ?? [];
  const reasonsOf = ({ key, input }: Edit, position: number): readonly (string | undefined)[] => {
    if (String(position) === index) return [cause];
    if (literal !== undefined && input !== null && input.type !== 'text' && jsonOf(input).includes(literal))
      return [inexact];
    return violations
      .filter((violation) => violation.key === key)
      .map((violation) => {
        const line = input && lineOf(input, violation.path);
        return `${line === null ? '' : `Line ${line}: `}${describeViolation(violation)}`;
      });
  };
  return new Map(
    edits
      .map((edit, position) => [edit, reasonsOf(edit, position).join('\n')] as const)
      .filter(([, why]) => why !== ''),
  );
}
