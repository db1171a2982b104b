import { EXIT_CODE } from '../exit-code.js';
import type { Output } from '../output/output.js';
import { planMarkdown, planText, type ShownPlan } from './plan-text.js';

export type PlanFormat = { readonly json: boolean; readonly markdown?: boolean; readonly exitCode?: boolean };

/** Prints a plan, also one that is not accepted, and sets the exit code. */
export function showPlan(plan: ShownPlan, namespace: string, format: PlanFormat, output: Output): void {
  const { revision, accepted, changes, warnings, notes, instances } = plan;
  if (format.json) output.json({ revision, accepted, changes, warnings, notes, instances });
  else output.line(format.markdown === true ? planMarkdown(plan, namespace) : planText(plan, namespace));
  if (!accepted) {
    const hasFailed = instances.some(({ verdict }) => verdict === 'rejected' || verdict === 'silent');
    const cause = hasFailed ? 'not every instance accepts the change' : 'the plan has warnings, and --strict was given';
    if (!format.json) output.note(`latchkey: ${cause}`);
    output.exitWith(EXIT_CODE.aborted);
  } else if (format.exitCode === true && changes.length > 0) output.exitWith(EXIT_CODE.drift);
}
