// The two commands on a folder, apart from their flags.
import { MAX_WRITE_WAIT_MS } from '@latchkey/contracts';
import { CliError } from '../cli-error.js';
import type { PlanFormat } from '../changes/show-plan.js';
import type { Following } from '../changes/follow-rollout.js';
import { counted } from '../changes/rollout-text.js';
import { EXIT_CODE } from '../exit-code.js';
import type { Output } from '../output/output.js';
import { printable } from '../output/printable.js';
import { reportOf } from '../report-error.js';
import { compareFolder } from './plan/compare-folder.js';
import { hasDrift, hasUndoneDeletion, planFolder, type FolderPlan } from './plan/folder-plan.js';
import { runSync, type Run, type Written } from './apply/run-sync.js';
import { runSteps } from './apply/run-steps.js';
import type { SyncJob } from './plan/sync-job.js';
import { folderJson, folderMarkdown, folderText } from './sync-text.js';
import { abortWarnings, compareInTurn, revertedIn, type Reverted, type Waiting } from './turn.js';

const NEW_HISTORY = 'the cluster was recreated or restored, so what this sync wrote may be lost; run it again';

export async function showFolderPlan(
  job: SyncJob,
  folder: string,
  format: PlanFormat & { readonly allLayers?: boolean; readonly undoneDeletions?: boolean },
  output: Output,
): Promise<void> {
  const comparison = await compareFolder(job, true);
  const { files: compared, errors } = comparison;
  if (errors.length > 0) throw errors[0];
  // A pull request's plan is about its own change.
  const checksStored = format.exitCode === true || compared.every(({ changes }) => changes.length === 0);
  const plan = {
    ...(await planFolder(job, comparison, checksStored)),
    aborts: abortWarnings(revertedIn(compared, [])),
  };
  if (format.json) output.json(folderJson(plan));
  else output.line(format.markdown === true ? folderMarkdown(plan, folder) : folderText(plan));
  if (!plan.isAccepted) {
    if (!format.json) output.note('latchkey: a sync would be refused');
    output.exitWith(EXIT_CODE.aborted);
  } else if (format.exitCode === true && hasDrift(plan)) output.exitWith(EXIT_CODE.drift);
  else if (format.allLayers === true && plan.layerEdits.length > 0) output.exitWith(EXIT_CODE.drift);
  else if (format.undoneDeletions === true && hasUndoneDeletion(plan)) output.exitWith(EXIT_CODE.drift);
  else if (format.exitCode === true && plan.rejecting.length > 0) output.exitWith(EXIT_CODE.notAccepted);
}

/** @throws CliError, whose message says what was written */
export async function syncFolder(given: SyncJob, following: Following, waiting: Omit<Waiting, 'note'>): Promise<void> {
  const { json, output, interrupt } = following;
  const job: SyncJob = given.isPlain ? { ...given, waitMs: MAX_WRITE_WAIT_MS } : given;
  const [written, aborted] = [new Array<Written>(), new Array<Reverted>()];
  const note = (text: string): void => (json ? undefined : output.note(text));
  let plan: FolderPlan | undefined;
  const history = new AbortController();
  try {
    const comparison = await compareInTurn(job, { ...waiting, note }, aborted);
    // A step relies on the earlier ones, which a restore may have undone. A closed client sends no more of them.
    job.latchkey.on('historyChanged', () => {
      history.abort();
      void job.latchkey.close();
    });
    plan = await planFolder(job, comparison);
    if (!json) output.line(folderText(plan));
    if (plan.isAccepted && !(await store({ job, following }, plan, written))) interrupt.signal.throwIfAborted();
    history.signal.throwIfAborted();
  } catch (error) {
    const exitCode = interrupt.exitCode();
    if (exitCode !== null) {
      output.note(printable(`latchkey: interrupted; ${progressText(plan, written, true)}`));
      return output.exitWith(exitCode);
    }
    const report = reportOf(error);
    if (history.signal.aborted)
      throw new CliError(EXIT_CODE.outcomeUnknown, NEW_HISTORY, 'OUTCOME_UNKNOWN', { ...report.details, written });
    // The step in question may yet be stored.
    const progress = progressText(plan, written, report.exitCode === EXIT_CODE.outcomeUnknown);
    throw new CliError(report.exitCode, `${report.message}; ${progress}`, report.code, { ...report.details, written });
  }
  if (json)
    output.json({
      ...folderJson({ ...plan, aborts: abortWarnings(aborted) }),
      written,
      abortedRollouts: aborted.map(({ id }) => id),
    });
  if (!plan.isAccepted) {
    note('latchkey: nothing was written');
    return output.exitWith(EXIT_CODE.aborted);
  }
  if (!json) output.line(`\n${written.length === 0 ? 'nothing to write' : `synced ${writtenText(written)}`}`);
}

const store = (run: Run, plan: FolderPlan, written: Written[]): Promise<boolean> =>
  plan.isAtomic && plan.whole !== null ? runSync(run, plan, plan.whole, written) : runSteps(run, plan, written);

const writtenText = (written: readonly Written[]): string =>
  printable(
    written
      .map(({ namespace, revision, keys }) => `${counted(keys.length, 'key')} of ${namespace} (revision ${revision})`)
      .join(', '),
  );

function progressText(plan: FolderPlan | undefined, written: readonly Written[], isOpen: boolean = false): string {
  const left = [...new Set(plan?.steps.slice(written.length).map(({ namespace }) => namespace))];
  if (written.length === 0) return isOpen ? 'run it again to finish' : 'nothing was written';
  const rest = left.length === 0 ? '' : `, but ${isOpen ? 'maybe ' : ''}not ${left.join(', ')}; run it again to finish`;
  return `wrote ${writtenText(written)}${rest}`;
}
