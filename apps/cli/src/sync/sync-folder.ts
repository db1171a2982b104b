// The two commands on a folder, apart from their flags.
import { CliError } from '../cli-error.js';
import type { PlanFormat } from '../commands/config/show-plan.js';
import type { Following } from '../commands/rollouts/follow-rollout.js';
import { counted } from '../commands/rollouts/rollout-text.js';
import { EXIT_CODE } from '../exit-code.js';
import type { Output } from '../output/output.js';
import { printable } from '../output/printable.js';
import { reportOf } from '../report-error.js';
import type { WrittenStep } from './edits-meanwhile.js';
import { hasDrift, planFolder, type FolderPlan } from './folder-plan.js';
import { runSync } from './run-sync.js';
import { compareFiles, type SyncJob } from './sync-job.js';
import { folderJson, folderMarkdown, folderText } from './sync-text.js';
import { compareInTurn, type Waiting } from './turn.js';

export async function showFolderPlan(job: SyncJob, folder: string, format: PlanFormat, output: Output): Promise<void> {
  const { compared, errors } = await compareFiles(job);
  if (errors.length > 0) throw errors[0];
  // A pull request's plan is about its own change.
  const checksStored = format.exitCode === true || compared.every(({ changes }) => changes.length === 0);
  const plan = await planFolder(job, compared, checksStored);
  if (format.json) output.json(folderJson(plan));
  else output.line(format.markdown === true ? folderMarkdown(plan, folder) : folderText(plan));
  if (!plan.isAccepted) {
    if (!format.json) output.note('latchkey: a sync would be refused');
    output.exitWith(EXIT_CODE.aborted);
  } else if (format.exitCode === true && hasDrift(plan)) output.exitWith(EXIT_CODE.drift);
  else if (format.exitCode === true && plan.rejecting.length > 0) output.exitWith(EXIT_CODE.notAccepted);
}

/** @throws CliError, whose message says what was written */
export async function syncFolder(job: SyncJob, following: Following, waiting: Omit<Waiting, 'note'>): Promise<void> {
  const { json, output, interrupt } = following;
  const [written, abortedRollouts] = [new Array<WrittenStep>(), new Array<number>()];
  const note = (text: string): void => (json ? undefined : output.note(text));
  let plan: FolderPlan | undefined;
  try {
    plan = await planFolder(job, await compareInTurn(job, { ...waiting, note }, abortedRollouts));
    if (!json) output.line(folderText(plan));
    if (plan.isAccepted && !(await runSync({ job, following }, plan, written))) interrupt.signal.throwIfAborted();
  } catch (error) {
    const exitCode = interrupt.exitCode();
    if (exitCode !== null) {
      output.note(printable(`latchkey: interrupted; ${progressText(plan, written, true)}`));
      return output.exitWith(exitCode);
    }
    const report = reportOf(error);
    // The step in question may yet be stored.
    const progress = progressText(plan, written, report.exitCode === EXIT_CODE.outcomeUnknown);
    throw new CliError(report.exitCode, `${report.message}; ${progress}`, report.code, { ...report.details, written });
  }
  if (json) output.json({ ...folderJson(plan), written, abortedRollouts });
  if (!plan.isAccepted) {
    note('latchkey: nothing was written');
    return output.exitWith(EXIT_CODE.aborted);
  }
  if (!json) output.line(`\n${written.length === 0 ? 'nothing to write' : `synced ${writtenText(written)}`}`);
}

const writtenText = (written: readonly WrittenStep[]): string =>
  printable(
    written
      .map(({ namespace, revision, keys }) => `${counted(keys.length, 'key')} of ${namespace} (revision ${revision})`)
      .join(', '),
  );

function progressText(plan: FolderPlan | undefined, written: readonly WrittenStep[], isOpen: boolean = false): string {
  const left = [...new Set(plan?.steps.slice(written.length).map(({ namespace }) => namespace))];
  if (written.length === 0) return isOpen ? 'run it again to finish' : 'nothing was written';
  const rest = left.length === 0 ? '' : `, but ${isOpen ? 'maybe ' : ''}not ${left.join(', ')}; run it again to finish`;
  return `wrote ${writtenText(written)}${rest}`;
}
