import { isDeepStrictEqual } from 'node:util';
import type { InstanceVerdict } from '@latchkey/sdk';
import { commitFiles } from '@latchkey/sdk-core';
import { instanceText } from '@latchkey/text';
import { CliError } from '../../cli-error.js';
import { acceptedBy } from '../../changes/await-acceptance.js';
import type { Following } from '../../changes/follow-rollout.js';
import { acceptedText } from '../../changes/rollout-text.js';
import { EXIT_CODE } from '../../exit-code.js';
import { printable } from '../../output/printable.js';
import type { Comparison } from '../plan/compare-folder.js';
import { hasConflict, type FolderPlan } from '../plan/folder-plan.js';
import { callSync, requestOf, type ComparedFile, type SyncJob } from '../plan/sync-job.js';

/** The plan may have waited 1.5 s for a silent instance, and a plain write takes at most 2 s. */
const MOMENT_MS = 200;

export type Run = { readonly job: SyncJob; readonly following: Following };
export type Written = { readonly namespace: string; readonly revision: number; readonly keys: readonly string[] };

/**
 * Stores an accepted plan under one revision, and adds each changed namespace to `written`. Returns false after Ctrl-C.
 * @throws CliError, LatchkeyError
 */
export async function runSync(
  run: Run,
  { files, instances }: FolderPlan,
  whole: NonNullable<Comparison['whole']>,
  written: Written[],
): Promise<boolean> {
  const { job, following } = run;
  for (const each of files) if (!whole.files.includes(each.file)) await adopt(job, each);
  if (following.interrupt.signal.aborted) return false;
  const isDue = files.some(({ changes, isRecorded }) => changes.length > 0 || isRecorded === false);
  const isHurried = job.isPlain && instances.some(({ verdict }) => verdict === 'silent');
  const request = { ...requestOf(job, whole.files), ...(isHurried && { waitMs: MOMENT_MS }), basis: whole.basis };
  const { revision = 0, objections = [] } = isDue ? await commitFiles(job.latchkey, request) : {};
  if (objections[0] !== undefined) throw objected(objections[0]);
  const changed = revision === 0 ? [] : files.filter(({ changes }) => changes.length > 0);
  for (const { file, changes } of changed)
    written.push({ namespace: file.namespace, revision, keys: changes.map(({ key }) => key) });
  for (const { namespace } of written) {
    const count = await appliedCount(run, namespace, revision, isHurried);
    if (count === null) return false;
    const outcome =
      isHurried || job.context.force === true
        ? 'stored'
        : count === 0
          ? 'no running instance reads this with live(); stored unchecked'
          : `${acceptedText(count, [])}, and stored`;
    if (!following.json) following.output.note(printable(`${namespace}: ${outcome} as revision ${revision}`));
  }
  return areUnchangedApplied(run, files);
}

/** A rerun must still fail while instances reject what an earlier run has stored. */
export async function areUnchangedApplied(run: Run, files: readonly ComparedFile[]): Promise<boolean> {
  for (const { file, changes, syncRevision } of files) {
    if (changes.length > 0 || syncRevision === 0) continue;
    if ((await appliedCount(run, file.namespace, syncRevision, run.job.isPlain)) === null) return false;
  }
  return true;
}

/** Records the stored values that equal the file's, and changes none. */
export async function adopt(job: SyncJob, planned: ComparedFile): Promise<ComparedFile> {
  if (planned.adoptionCount === 0 && planned.isRecorded !== false) return planned;
  const adopted = await callSync(job, planned.file, { adopt: true });
  if (!isDeepStrictEqual(adopted.changes, planned.changes) || hasConflict(adopted)) throw overtaken(planned);
  return adopted;
}

/**
 * Waits for the instances that read a write, and counts them. Null after Ctrl-C.
 * @param isHurried fails only for a rejection, and waits only a moment for one
 */
export async function appliedCount(
  { job, following }: Run,
  namespace: string,
  revision: number,
  isHurried: boolean = false,
): Promise<number | null> {
  if (job.isPlain && job.context.force === true) return 0;
  const wait = {
    timeoutMs: isHurried ? MOMENT_MS : job.rollout.timeoutMs,
    allowSilent: isHurried,
    allowStarting: true,
    advice: '; to go back, revert the commit',
  };
  const readers = await acceptedBy(job.latchkey.config(namespace), { result: { revision } }, wait, following);
  return readers && new Set(readers.map(({ lease }) => lease)).size;
}

export const overtaken = ({ file }: ComparedFile): CliError =>
  new CliError(
    EXIT_CODE.conditionFailed,
    `a person or another sync has changed ${file.namespace} since this sync was planned`,
    'REVISION_MISMATCH',
  );

function objected(instance: InstanceVerdict): CliError {
  const answer = instance.reason === null ? 'did not answer in time' : `rejected the change: ${instance.reason}`;
  const message = `the settings or the instances have changed since the plan, and ${instanceText(instance)} ${answer}`;
  return new CliError(EXIT_CODE.aborted, message, 'ROLLOUT_ABORTED', { cause: instance.verdict, instance });
}
