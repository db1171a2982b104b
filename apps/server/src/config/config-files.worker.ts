import { parentPort } from 'node:worker_threads';
import { ConfigFileError, readConfigFile, writeConfigFile } from '@latchkey/config-files';

export type FileJob =
  { readonly read: Parameters<typeof readConfigFile> } | { readonly write: Parameters<typeof writeConfigFile> };
export type FileReply<Result> = { readonly result: Result } | { readonly refusal: string };

parentPort?.on('message', (job: FileJob) => {
  try {
    parentPort?.postMessage({ result: 'read' in job ? readConfigFile(...job.read) : writeConfigFile(...job.write) });
  } catch (error) {
    if (!(error instanceof ConfigFileError)) throw error;
    parentPort?.postMessage({ refusal: error.message });
  }
});
