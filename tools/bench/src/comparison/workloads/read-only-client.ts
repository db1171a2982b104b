import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { samplesOf, type Sample } from '../quantity.js';
import { WORKLOAD_NAMES } from '../workload-names.js';
import type { Workload } from '../workload.js';
import type { ReaderCost } from './read-only-probe.js';

const PROBE = fileURLToPath(new URL('read-only-probe.js', import.meta.url));
const THIS_CHECKOUT = fileURLToPath(new URL('../../../../../../..', import.meta.url));

export const sdkEntryOf = (checkout: string): string => resolve(checkout, 'dist/sdk/apps/sdk/src/index.js');

/** What the first client costs a new process that only reads and watches. */
export const readOnlyClient: Workload = {
  name: 'reader',
  title: WORKLOAD_NAMES.reader,
  stage: 'load',
  needs: ['sdk'],
  start: async ({ cluster, settings: { baseline } }) => {
    const { clientUrl = '' } = await cluster.settledLeader();
    return {
      turn: async () => [
        ...(await probe(WORKLOAD_NAMES.reader, THIS_CHECKOUT, clientUrl)),
        ...(baseline === null ? [] : await probe(WORKLOAD_NAMES.baselineReader, baseline, clientUrl)),
      ],
    };
  },
};

async function probe(title: string, checkout: string, endpoint: string): Promise<readonly Sample[]> {
  const { stdout } = await promisify(execFile)(process.execPath, [
    '--expose-gc',
    PROBE,
    sdkEntryOf(checkout),
    endpoint,
  ]);
  return samplesOf(title, JSON.parse(stdout) as ReaderCost);
}
