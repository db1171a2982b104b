import type { ConfigChangeOptions, Latchkey, RolloutPlan } from '@latchkey/sdk';
import { LatchkeyError, syncFile, type SyncedFile } from '@latchkey/sdk-core';
import type { SettingsFile, SettingsFolder } from './settings-folder.js';

/** What a plan and a sync of a folder have in common. */
export type SyncJob = SettingsFolder & {
  readonly latchkey: Latchkey;
  /** By namespace, the hand edits that give way to the files. */
  readonly overwrite: ReadonlyMap<string, true | readonly string[]>;
  readonly allowEmpty: boolean;
  readonly context: Pick<ConfigChangeOptions, 'author' | 'comment'>;
  readonly rollout: RolloutPlan;
};

export type ComparedFile = SyncedFile & { readonly file: SettingsFile };

type Options = Omit<Parameters<typeof syncFile>[1], keyof SettingsFile>;

export async function callSync(job: SyncJob, file: SettingsFile, options: Options): Promise<ComparedFile> {
  const overwrite = job.overwrite.get(file.namespace);
  try {
    return {
      ...(await syncFile(job.latchkey, { ...file, ...job.context, ...(overwrite && { overwrite }), ...options })),
      file,
    };
  } catch (error) {
    if (!(error instanceof LatchkeyError)) throw error;
    if (error.code === 'INVALID_ARGUMENT' && error.details['field'] === 'op')
      throw new LatchkeyError('UPGRADE_REQUIRED', 'settings from a folder need Latchkey 0.5 on every node');
    if (!error.message.startsWith(file.fileName)) error.message = `${file.fileName}: ${error.message}`;
    throw error;
  }
}

/** A node runs 16 such requests at once, for all of its clients. */
const MAX_PARALLEL_FILES = 4;

/** One file that cannot be read leaves the others' comparisons, which a revert needs. */
export async function compareFiles(job: SyncJob): Promise<{ compared: ComparedFile[]; errors: unknown[] }> {
  const outcomes: PromiseSettledResult<ComparedFile>[] = [];
  for (let at = 0; at < job.files.length; at += MAX_PARALLEL_FILES) {
    const files = job.files.slice(at, at + MAX_PARALLEL_FILES);
    outcomes.push(...(await Promise.allSettled(files.map((file) => callSync(job, file, { dryRun: true })))));
  }
  return {
    compared: outcomes.flatMap((each) => (each.status === 'fulfilled' ? each.value : [])),
    errors: outcomes.flatMap((each): unknown => (each.status === 'rejected' ? each.reason : [])),
  };
}
