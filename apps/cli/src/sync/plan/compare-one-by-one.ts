import type { SettingsFile } from './settings-folder.js';
import { callSync, type ComparedFile, type SyncJob } from './sync-job.js';

/** A node runs 16 such requests at once, for all of its clients. */
const MAX_PARALLEL_FILES = 4;

export async function compareOneByOne(job: SyncJob): Promise<{ files: ComparedFile[]; errors: unknown[] }> {
  const outcomes: PromiseSettledResult<ComparedFile>[] = [];
  const folder = job.files.map(({ namespace }) => namespace);
  const compare = (file: SettingsFile): Promise<ComparedFile> =>
    callSync(job, file, { dryRun: true, ...(file === job.files[0] && { folder }) });
  for (let at = 0; at < job.files.length; at += MAX_PARALLEL_FILES)
    outcomes.push(...(await Promise.allSettled(job.files.slice(at, at + MAX_PARALLEL_FILES).map(compare))));
  return {
    files: outcomes.flatMap((each) => (each.status === 'fulfilled' ? each.value : [])),
    errors: outcomes.flatMap((each): unknown => (each.status === 'rejected' ? each.reason : [])),
  };
}
