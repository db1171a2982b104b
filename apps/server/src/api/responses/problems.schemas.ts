import * as z from 'zod';
import { PROBLEM_KINDS } from '@latchkey/contracts';

export const ListProblemsResponse = z.object({
  problems: z.array(
    z.object({
      kind: z.enum(PROBLEM_KINDS),
      name: z.string().describe('The lock, election, task of runOnce, namespace, job or partition group.'),
      cause: z.string(),
      details: z.array(z.string()).describe('A line for each holder, each reason of instances, or each further fault.'),
      command: z.string().describe('The command that ends the problem, or shows more of it.'),
    }),
  ),
  complete: z.boolean().describe('If false, there may be further problems.'),
  gaps: z.array(z.string()).describe('Why the list is incomplete.'),
  hiddenCount: z.int().describe('The problems whose names the caller may not read.'),
});
