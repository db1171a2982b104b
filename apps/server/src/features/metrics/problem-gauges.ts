import { PROBLEM_KINDS } from '@latchkey/contracts';
import type { Finding } from '@latchkey/node-service';
import type { Steps } from '@latchkey/scheduler';
import { escaped, gaugeOf, headOf } from '../../job-metrics/exposition.js';

/** Of each kind, in the route and by name in the metrics. */
export const MAX_LISTED_PROBLEMS = 1_000;

/** As with jobs, the problems that the caller gets no name for add up in the series that have none. */
export function* exposeProblems(
  findings: readonly Finding[],
  isComplete: boolean,
  mayRead: (finding: Finding) => boolean,
): Steps<Buffer> {
  let counts = headOf('latchkey_problems', 'Problems of this kind, named or not');
  let names = headOf(
    'latchkey_problem',
    '1 while this lock, election, task, namespace, job or partition group has a problem',
  );
  for (const kind of PROBLEM_KINDS) {
    const all = findings.filter((each) => each.kind === kind);
    let namedCount = 0;
    for (const finding of all) {
      if (namedCount === MAX_LISTED_PROBLEMS) break;
      yield 1;
      // To Prometheus, an empty label is no label.
      if (finding.name === '' || !mayRead(finding)) continue;
      namedCount += 1;
      names += `latchkey_problem{kind="${kind}",problem_name="${escaped(finding.name)}"} 1\n`;
    }
    counts += `latchkey_problems{kind="${kind}"} ${all.length}\n`;
    names += `latchkey_problem{kind="${kind}"} ${all.length - namedCount}\n`;
  }
  const complete = gaugeOf('latchkey_problems_complete', '1 if this scrape covers all problems', Number(isComplete));
  return Buffer.from(complete + counts + names);
}
