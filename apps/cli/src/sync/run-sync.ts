import { isDeepStrictEqual } from 'node:util';
import { CliError } from '../cli-error.js';
import { acceptedBy } from '../commands/config/await-acceptance.js';
import { followRollout, type Following } from '../commands/rollouts/follow-rollout.js';
import { phaseText } from '../commands/rollouts/rollout-text.js';
import { EXIT_CODE } from '../exit-code.js';
import { printable } from '../output/printable.js';
import type { CheckedStep } from './checked-steps.js';
import { EditsMeanwhile, type WrittenStep } from './edits-meanwhile.js';
import { fileOf, hasConflict, keysOf, type FolderPlan } from './folder-plan.js';
import { callSync, type ComparedFile, type SyncJob } from './sync-job.js';

type Run = { readonly job: SyncJob; readonly following: Following };

/**
 * Carries out an accepted plan, and adds each stored step to `written`. Returns false after Ctrl-C.
 * @throws CliError, LatchkeyError
 */
export async function runSync(run: Run, plan: FolderPlan, written: WrittenStep[]): Promise<boolean> {
  const files: ComparedFile[] = [];
  // First, so that the bases are right even if a step fails.
  for (const planned of plan.files) files.push(await adopt(run.job, planned));
  const syncRevisions = new Map(files.map(({ file, syncRevision }) => [file.namespace, syncRevision]));
  for (const step of plan.steps) {
    const { namespace } = step;
    if (run.following.interrupt.signal.aborted) return false;
    const edits = new EditsMeanwhile(run.job.latchkey, plan, step, written);
    await refuseHidden(edits);
    const revision = await write(run, fileOf(files, step), step, syncRevisions.get(namespace) ?? 0);
    if (revision === null) return false;
    if (revision === 0) continue;
    syncRevisions.set(namespace, revision);
    written.push({ namespace, revision, keys: step.changes.map(({ key }) => key) });
    await refuseHidden(edits);
    if (!(await isApplied(run, namespace, revision))) return false;
  }
  for (const { file, changes, syncRevision, keyCount } of files) {
    // A rerun must still fail while instances reject what an earlier run has stored.
    if (changes.length === 0 && syncRevision > 0 && !(await isApplied(run, file.namespace, syncRevision))) return false;
    // A dropped key is recorded on a key that equals the file's, of which there may have been none before.
    if (changes.length > 0 && changes.length >= keyCount) await callSync(run.job, file, { adopt: true });
  }
  return true;
}

async function refuseHidden(edits: EditsMeanwhile): Promise<void> {
  const reason = await edits.find();
  if (reason !== null) throw new CliError(EXIT_CODE.conditionFailed, reason, 'REVISION_MISMATCH');
}

async function adopt(job: SyncJob, planned: ComparedFile): Promise<ComparedFile> {
  if (planned.adoptionCount === 0) return planned;
  const adopted = await callSync(job, planned.file, { adopt: true });
  if (!isDeepStrictEqual(adopted.changes, planned.changes) || hasConflict(adopted)) throw overtaken(planned);
  return adopted;
}

/** Returns the revision; 0 if the values are stored already; null after Ctrl-C. */
async function write(
  { job, following }: Run,
  planned: ComparedFile,
  step: CheckedStep,
  ifSyncRevision: number,
): Promise<number | null> {
  // Canaries would try nothing.
  const hasNoEffect = step.verdicts.every(({ verdict }) => verdict === 'unaffected');
  const { timeoutMs } = job.rollout;
  const stages = hasNoEffect ? { stages: [], ...(timeoutMs !== undefined && { timeoutMs }) } : job.rollout;
  const result = await callSync(job, planned.file, {
    ...keysOf(step),
    // Not a hand edit that has come since the plan.
    overwrite: planned.edits.flatMap(({ key, state }) => (state === 'overwritten' ? key : [])),
    ifSyncRevision,
    rollout: { ...stages, ifRunning: true },
  });
  const { rollout = null } = result;
  if (rollout === null && (result.syncRevision !== ifSyncRevision || hasConflict(result))) throw overtaken(planned);
  if (rollout === null) return 0;
  const status = await followRollout(rollout, { ...following, hidesWarnings: true });
  if (status === null) return null;
  if (!following.json) following.output.note(printable(`${step.namespace}: `) + phaseText({ ...status, warnings: [] }));
  return status.revision;
}

async function isApplied({ job, following }: Run, namespace: string, revision: number): Promise<boolean> {
  const wait = { timeoutMs: job.rollout.timeoutMs, allowStarting: true, advice: '; to go back, revert the commit' };
  return (await acceptedBy(job.latchkey.config(namespace), { result: { revision } }, wait, following)) !== null;
}

const overtaken = ({ file }: ComparedFile): CliError =>
  new CliError(
    EXIT_CODE.conditionFailed,
    `a person or another sync has changed ${file.namespace} since this sync was planned`,
    'REVISION_MISMATCH',
  );
