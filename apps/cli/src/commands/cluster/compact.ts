import type { Command } from 'commander';
import { usageError } from '../../cli-error.js';
import { requestJson, type HttpOptions } from '../../client/http-client.js';
import { withOneCluster } from '../../client/one-cluster.js';
import { ServiceError } from '../../client/service-error.js';
import type { Output } from '../../output/output.js';
import { globalOptions } from '../../client/global-options.js';
import { parseRevision } from '../../arguments/revision.js';

export function addCompactCommand(program: Command, output: Output): void {
  program
    .command('compact')
    .summary('discard old versions of keys')
    .description(
      'Discards the history of keys before a revision, for good. Current values and the history of settings are kept.',
    )
    .argument('[revision]', 'the oldest revision that stays readable', parseRevision)
    .option('--keep <count>', 'keep this many revisions before the current one instead', parseRevision)
    .action(async (revision: number | undefined, { keep }: { readonly keep?: number }, command: Command) => {
      if ((revision === undefined) === (keep === undefined))
        throw usageError('give either a revision or --keep <count>');
      const options = withOneCluster(globalOptions(command), output);
      const target = revision ?? Math.max(1, (await currentRevision(options)) - (keep ?? 0));
      const compactRevision = await compact(options, target);
      if (options.json) output.json({ compactRevision });
      else output.line(`history now starts at revision ${compactRevision}`);
    });
}

/** From a linearizable read, because the status of a follower can be behind. */
async function currentRevision(options: HttpOptions): Promise<number> {
  return Number((await requestJson(options, { method: 'GET', path: '/v1/kv?limit=1&keysOnly=true' }))['revision']);
}

async function compact(options: HttpOptions, revision: number): Promise<number> {
  try {
    return Number(
      (await requestJson(options, { method: 'POST', path: '/v1/compact', body: { revision } }))['compactRevision'],
    );
  } catch (error) {
    // Already done: by the leader, by an earlier run, or by an attempt whose response was lost.
    if (error instanceof ServiceError && error.code === 'COMPACTED') return Number(error.details['compactRevision']);
    throw error;
  }
}
