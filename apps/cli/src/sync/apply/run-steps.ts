// Writes a folder file by file: for roll-outs, and with --allow-steps for a change above the limit.
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { RequestOf } from '@latchkey/contracts';
import { CliError } from '../../cli-error.js';
import { followRollout } from '../../changes/follow-rollout.js';
import { phaseText } from '../../changes/rollout-text.js';
import { EXIT_CODE } from '../../exit-code.js';
import { printable } from '../../output/printable.js';
import { fileOf, keysOf, type CheckedStep } from '../plan/checked-steps.js';
import { EditsMeanwhile } from './edits-meanwhile.js';
import { hasConflict, isRefusal, type FolderPlan } from '../plan/folder-plan.js';
import { callSync, type ComparedFile, type SyncJob } from '../plan/sync-job.js';
import { compareFolder } from '../plan/compare-folder.js';
import { adopt, appliedCount, areUnchangedApplied, overtaken, type Run, type Written } from './run-sync.js';

/**
 * Carries out an accepted plan, and adds each stored step to `written`. Returns false after Ctrl-C.
 * @throws CliError, LatchkeyError
 */
export async function runSteps(run: Run, plan: FolderPlan, written: Written[]): Promise<boolean> {
  const files: ComparedFile[] = [];
  // First, so that the bases are right even if a step fails.
  for (const planned of plan.files) files.push(await adopt(run.job, planned));
  const syncRevisions = new Map(files.map(({ file, syncRevision }) => [file.namespace, syncRevision]));
  const id = randomUUID();
  for (const [at, step] of plan.steps.entries()) {
    const { namespace } = step;
    if (run.following.interrupt.signal.aborted) return false;
    const edits = new EditsMeanwhile(run.job.latchkey, plan, step, written);
    await refuseHidden(edits);
    await refuseHiddenOnNode(run.job, plan, step);
    const next = plan.steps[at + 1];
    const revision = await write(run, fileOf(files, step), step, {
      ifSyncRevision: syncRevisions.get(namespace) ?? 0,
      step: { run: id, index: written.length, ...(next && { next: next.namespace }) },
    });
    if (revision === null) return false;
    if (revision === 0) continue;
    syncRevisions.set(namespace, revision);
    written.push({ namespace, revision, keys: step.changes.map(({ key }) => key) });
    await refuseHidden(edits);
    const isHurried = run.job.isPlain && step.verdicts.some(({ verdict }) => verdict === 'silent');
    if ((await appliedCount(run, namespace, revision, isHurried)) === null) return false;
  }
  return areUnchangedApplied(run, files);
}

/** Only the node sees the edits that were made meanwhile in the layers of other folders, and the deletions that a step would undo. */
async function refuseHiddenOnNode(
  job: SyncJob,
  { files, stacks, steps }: FolderPlan,
  step: CheckedStep,
): Promise<void> {
  const isElsewhere = (namespace: string): boolean => !files.some(({ file }) => file.namespace === namespace);
  const followsRollout = job.rollout.stages.length > 0 && step !== steps[0];
  // A comparison reads the whole folder, so it is not repeated before every step.
  if (!stacks.some((layers) => layers.includes(step.namespace) && (followsRollout || layers.some(isElsewhere)))) return;
  const written = new Set(step.changes.map(({ key }) => `${step.namespace}/${key}`));
  const found = (await compareFolder(job, false)).hidden.find(
    (each) => isRefusal(each) && (isElsewhere(each.namespace) || each.by.some((path) => written.has(path))),
  );
  if (found === undefined) return;
  const reason = `${found.namespace}/${found.key} was changed during this sync, and ${found.by[0]} would hide that`;
  throw new CliError(EXIT_CODE.conditionFailed, reason, 'REVISION_MISMATCH');
}

async function refuseHidden(edits: EditsMeanwhile): Promise<void> {
  const reason = await edits.find();
  if (reason !== null) throw new CliError(EXIT_CODE.conditionFailed, reason, 'REVISION_MISMATCH');
}

/** Returns the revision; 0 if the values are stored already; null after Ctrl-C. */
async function write(
  { job, following }: Run,
  planned: ComparedFile,
  step: CheckedStep,
  position: Pick<RequestOf<'configSync'>, 'ifSyncRevision' | 'step'>,
): Promise<number | null> {
  // Canaries would try nothing.
  const hasNoEffect = step.verdicts.every(({ verdict }) => verdict === 'unaffected');
  const { timeoutMs } = job.rollout;
  const stages = hasNoEffect ? { stages: [], ...(timeoutMs !== undefined && { timeoutMs }) } : job.rollout;
  const named = job.overwrite.get(step.namespace);
  const isNamed = (key: string): boolean => named !== true && named?.includes(key) === true;
  // A value that 0.5 stored gets the file's order only if it is named.
  const reordered = step.changes.flatMap(({ key, before, after, secret }) =>
    !secret && isNamed(key) && isDeepStrictEqual(before, after) ? key : [],
  );
  const result = await callSync(job, planned.file, {
    ...keysOf(step),
    // Not a hand edit that has come since the plan.
    overwrite: [...planned.edits.flatMap(({ key, state }) => (state === 'overwritten' ? key : [])), ...reordered],
    ...position,
    ...(!job.isPlain && { rollout: { ...stages, ifRunning: true } }),
  });
  if (job.isPlain && result.changes.length > 0) return result.revision;
  const { rollout = null } = result;
  if (rollout === null && (result.syncRevision !== position.ifSyncRevision || hasConflict(result)))
    throw overtaken(planned);
  if (rollout === null) return 0;
  const status = await followRollout(rollout, { ...following, hidesWarnings: true });
  if (status === null) return null;
  if (!following.json) following.output.note(printable(`${step.namespace}: `) + phaseText({ ...status, warnings: [] }));
  return status.revision;
}
