import type { ConfigChangeOptions, ConfigNote, Latchkey, RolloutPlan } from '@latchkey/sdk';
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

export type ComparedFile = SyncedFile & { readonly file: SettingsFile; readonly remarks: readonly ConfigNote[] };

type Options = Omit<Parameters<typeof syncFile>[1], keyof SettingsFile>;

export async function callSync(job: SyncJob, file: SettingsFile, options: Options): Promise<ComparedFile> {
  const overwrite = job.overwrite.get(file.namespace);
  try {
    const synced = await syncFile(job.latchkey, {
      ...file,
      ...job.context,
      ...(overwrite && { overwrite }),
      ...options,
    });
    const remarks = [...(synced.warnings ?? []), ...(synced.notes ?? [])]
      .filter(({ code }) => !REPLACED_WARNINGS.includes(code))
      .map((each) => ({ ...each, message: forFolder(each.message, file) }));
    return { ...synced, file, remarks };
  } catch (error) {
    if (!(error instanceof LatchkeyError)) throw error;
    if (error.code === 'INVALID_ARGUMENT' && error.details['field'] === 'op')
      throw new LatchkeyError('UPGRADE_REQUIRED', 'settings from a folder need Latchkey 0.5 on every node');
    if (!error.message.includes(`${file.fileName}:`)) error.message = `${file.fileName}: ${error.message}`;
    error.message = forFolder(error.message, file);
    throw error;
  }
}

/** The plan says these itself, for the whole folder. */
const REPLACED_WARNINGS = ['SHADOWED', 'ROLLOUT_RUNNING'];

/** The node reads a file as for an import, so its advice may name what only `config import` can do. */
const forFolder = (message: string, { namespace, format }: SettingsFile): string =>
  message
    .replace(/choose one \(--documents .*/, 'keep one, or give each a file of its own')
    .replace('use --format flagd', () => `rename it to ${namespace}.flagd.${format === 'yaml' ? 'yaml' : 'json'}`)
    .replace(/import each (from its own file|flag set into its own namespace)/, 'give each a file of its own')
    .replace('first store it with config set --string', 'write the file as YAML, with that value in quotes')
    .replace('store it with --secret too', 'take it out of the file, and use "config set --secret"');

/** A node runs 16 such requests at once, for all of its clients. */
const MAX_PARALLEL_FILES = 4;

/** One file that cannot be read leaves the others' comparisons, which a revert needs. */
export async function compareFiles(job: SyncJob): Promise<{ compared: ComparedFile[]; errors: unknown[] }> {
  const outcomes: PromiseSettledResult<ComparedFile>[] = [];
  const folder = job.files.map(({ namespace }) => namespace);
  const compare = (file: SettingsFile): Promise<ComparedFile> =>
    callSync(job, file, { dryRun: true, ...(file === job.files[0] && { folder }) });
  for (let at = 0; at < job.files.length; at += MAX_PARALLEL_FILES) {
    const files = job.files.slice(at, at + MAX_PARALLEL_FILES);
    outcomes.push(...(await Promise.allSettled(files.map(compare))));
  }
  return {
    compared: outcomes.flatMap((each) => (each.status === 'fulfilled' ? each.value : [])),
    errors: outcomes.flatMap((each): unknown => (each.status === 'rejected' ? each.reason : [])),
  };
}
