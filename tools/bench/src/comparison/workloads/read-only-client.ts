import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { builtFile } from '../../../../../test/support/launcher/built-file.js';
import { samplesOf, type Sample } from '../quantity.js';
import { WORKLOAD_NAMES } from '../workload-names.js';
import type { Workload } from '../workload.js';
import type { ReaderCost } from './read-only-probe.js';

const PROBE = fileURLToPath(new URL('read-only-probe.js', import.meta.url));
const SDK_ENTRY = builtFile('sdk/apps/sdk/src/index.js');

/** What the first client costs a new process that only reads and watches. */
export const readOnlyClient: Workload = {
  name: 'reader',
  title: WORKLOAD_NAMES.reader,
  stage: 'load',
  needs: ['sdk'],
  start: async ({ cluster }) => {
    const { clientUrl = '' } = await cluster.settledLeader();
    return { turn: () => probe(clientUrl) };
  },
};

async function probe(endpoint: string): Promise<readonly Sample[]> {
  const { stdout } = await promisify(execFile)(process.execPath, ['--expose-gc', PROBE, SDK_ENTRY, endpoint]);
  return samplesOf(WORKLOAD_NAMES.reader, JSON.parse(stdout) as ReaderCost);
}
