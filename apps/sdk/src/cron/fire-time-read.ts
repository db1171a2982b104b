import { CronKeys, type WireOperation } from '@latchkey/contracts';
import { viewOf, type JobView } from '@latchkey/job-status';
import type { ClientCore } from '../client-core.js';
import { compare } from '../kv/comparison.js';
import { toText } from '../kv/text-codec.js';
import { timeOf } from './missed-runs.js';

const read = (key: string): WireOperation => ({ op: 'range', range: { key } });

/**
 * Reads a job's records in one request, because its identity may have a rate limit. All replicas but one find the fire time
 * claimed, and get only the claim.
 */
export async function readForFireTime({ requests }: ClientCore, name: string, fireTimeMs: number): Promise<JobView> {
  const { claim, job, run, extra, released, pause, request, summary, history, ...keys } = new CronKeys(name);
  const { responses, revision } = await requests.call({
    op: 'txn',
    compare: [compare(claim).value.equals(timeOf(fireTimeMs))],
    success: [read(claim)],
    failure: [
      ...[claim, job, run, extra, released, pause, request, summary, history].map(read),
      { op: 'range', range: { prefix: keys.replicas } },
      { op: 'range', range: { prefix: keys.checkpoints }, keysOnly: true },
    ],
  });
  const records = responses.flatMap((response) => (response.op === 'range' ? response.records : []));
  return viewOf(
    name,
    records.map((record) => ({ ...record, value: toText(record.value) })),
    revision,
  );
}
