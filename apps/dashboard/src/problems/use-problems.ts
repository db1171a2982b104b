import type { Problem, ProblemKind, ProblemList } from '@latchkey/contracts';
import type { UseQueryResult } from '@tanstack/react-query';
import { pollMsOfList, useLive } from '../api/queries.js';

export const useProblems = (): UseQueryResult<ProblemList> =>
  useLive<ProblemList>('problems', {}, { pollMs: (list) => pollMsOfList(list?.problems) });

/** By name. */
export function useProblemsOf(kind: ProblemKind): ReadonlyMap<string, Problem> {
  const problems = useProblems().data?.problems ?? [];
  return new Map(problems.filter((each) => each.kind === kind).map((each) => [each.name, each]));
}
