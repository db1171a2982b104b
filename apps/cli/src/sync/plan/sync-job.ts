import {
  MAX_PLAN_TIMEOUT_MS,
  MIN_ROLLOUT_TIMEOUT_MS,
  type RequestOf,
  type SyncContext,
  type SyncFile,
} from '@latchkey/contracts';
import type { ConfigNote, Latchkey, RolloutPlan } from '@latchkey/sdk';
import { LatchkeyError, syncFile, type SyncedFile } from '@latchkey/sdk-core';
import type { SettingsFile, SettingsFolder } from './settings-folder.js';

/** What a plan and a sync of a folder have in common. */
export type SyncJob = SettingsFolder & {
  readonly latchkey: Latchkey;
  /** By namespace, the hand edits that give way to the files. */
  readonly overwrite: ReadonlyMap<string, true | readonly string[]>;
  readonly allowEmpty: boolean;
  readonly allowSteps: boolean;
  readonly context: Pick<SyncContext, 'author' | 'comment' | 'force' | 'source' | 'takeOver'>;
  readonly rollout: RolloutPlan;
  /** It has no stages and no timeout for instances, so one that is silent, or rejects already, does not stop it. */
  readonly isPlain: boolean;
  /** How long a plain sync waits for answers. A plan that is only shown has time to foretell the check of every write too. */
  readonly waitMs?: number;
};

export type ComparedFile = SyncedFile & {
  readonly file: SettingsFile;
  readonly remarks: readonly ConfigNote[];
  /** False if the cluster's record of its keys is due for an update. */
  readonly isRecorded?: boolean;
};

type Options = Omit<Parameters<typeof syncFile>[1], keyof SettingsFile>;

/** The plan says these itself, for the whole folder. */
const REPLACED_WARNINGS = ['SHADOWED', 'ROLLOUT_RUNNING'];

/** A namespace has one check or roll-out at a time, and a plain sync starts none. */
export const mustWait = ({ running, changes }: Pick<ComparedFile, 'running' | 'changes'>, isPlain: boolean): boolean =>
  running !== null && ((changes.length > 0 && !isPlain) || running.blocksClaims === true);

export function planTimeout({ waitMs, rollout: { timeoutMs } }: SyncJob): { readonly timeoutMs?: number } {
  if (waitMs !== undefined) return { timeoutMs: MIN_ROLLOUT_TIMEOUT_MS };
  return timeoutMs === undefined ? {} : { timeoutMs: Math.min(timeoutMs, MAX_PLAN_TIMEOUT_MS) };
}

function withOverwrite(job: SyncJob, file: SettingsFile): SyncFile {
  const overwrite = job.overwrite.get(file.namespace);
  return { ...file, ...(overwrite && { overwrite }) };
}

export const requestOf = (
  job: SyncJob,
  files: readonly SettingsFile[],
): Omit<RequestOf<'configFolderSync'>, 'basis'> => ({
  ...job.context,
  ...planTimeout(job),
  ...(job.waitMs !== undefined && { waitMs: job.waitMs }),
  files: files.map((file) => withOverwrite(job, file)),
});

export async function callSync(job: SyncJob, file: SettingsFile, options: Options): Promise<ComparedFile> {
  try {
    return comparedFile(
      await syncFile(job.latchkey, { ...withOverwrite(job, file), ...job.context, ...options }),
      file,
    );
  } catch (error) {
    throw error instanceof LatchkeyError ? errorOfFile(error, file) : error;
  }
}

export const comparedFile = (synced: SyncedFile, file: SettingsFile): ComparedFile => ({
  ...synced,
  file,
  remarks: [...(synced.warnings ?? []), ...(synced.notes ?? [])].filter(
    ({ code }) => !REPLACED_WARNINGS.includes(code),
  ),
});

export function errorOfFile(error: LatchkeyError, { fileName }: SettingsFile): LatchkeyError {
  // An error in the content names its file and line already.
  if (error.code !== 'INVALID_ARGUMENT' || error.details['field'] !== 'content')
    error.message = `${fileName}: ${error.message}`;
  return error;
}
