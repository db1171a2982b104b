import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import { MAX_LEASE_TTL_MS, type ResultOf } from '@latchkey/contracts';
import { formatDuration } from '@latchkey/text';
import { requestJson } from '../../client/http-client.js';
import { listenForInterrupt } from '../../processes/interrupt.js';
import { withOneCluster } from '../../client/one-cluster.js';
import { ServiceError } from '../../client/service-error.js';
import { messageOf } from '../../cli-error.js';
import { parseDurationMs } from '../../duration.js';
import { INSTANCE_COLUMN } from '../../output/instance-text.js';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import { globalOptions } from '../../client/global-options.js';

/** A lease is renewed when this part of its TTL has passed, as clients everywhere do. */
const RENEWALS_PER_TTL = 3;
/** The pause between renewals while no node responds, as during a restart of the cluster. */
const RETRY_PAUSE_MS = 500;

type LeaseAnswer = { readonly id: string; readonly ttlMs: number; readonly remainingMs: number };

/**
 * Adds the `lease` commands. They use HTTP, because an SDK client revokes its leases when it closes.
 */
export function addLeaseCommands(program: Command, output: Output): void {
  const lease = program
    .command('lease')
    .summary('grant, renew and revoke leases')
    .description('Manages leases. Keys attached to a lease are deleted when it expires or is revoked.');
  addGrant(lease, output);
  addRevoke(lease, output);
  addKeepAlive(lease, output);
  addList(lease, output);
}

function addGrant(lease: Command, output: Output): void {
  lease
    .command('grant')
    .description('Grants a lease and prints its id. Renew it with "lease keepalive".')
    .argument('<ttl>', 'for example 30s')
    .action(async (ttl: string, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const body = { ttlMs: parseDurationMs(ttl, MAX_LEASE_TTL_MS) };
      const granted = leaseAnswer(await requestJson(options, { method: 'POST', path: '/v1/leases', body }));
      if (options.json) output.json(granted);
      else output.line(granted.id);
    });
}

function addRevoke(lease: Command, output: Output): void {
  lease
    .command('revoke')
    .description('Revokes a lease and deletes its keys.')
    .argument('<id>')
    .action(async (id: string, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const { revision } = await requestJson(options, { method: 'DELETE', path: leasePath(id) });
      if (options.json) output.json({ id, revision });
      else output.line(`revoked ${id}`);
    });
}

function addKeepAlive(lease: Command, output: Output): void {
  lease
    .command('keepalive')
    .description('Renews a lease until Ctrl-C, retrying through outages. It then expires after its TTL.')
    .argument('<id>')
    .option('--once', 'renew once and exit', false)
    .action(async (id: string, { once }: { readonly once: boolean }, command: Command) => {
      const options = once ? globalOptions(command) : withOneCluster(globalOptions(command), output);
      const renew = async (): Promise<LeaseAnswer> => {
        const renewed = leaseAnswer(await requestJson(options, { method: 'PUT', path: `${leasePath(id)}/keepalive` }));
        if (options.json) output.json(renewed);
        else output.line(`${id} lives for another ${formatDuration(renewed.remainingMs)}`);
        return renewed;
      };
      if (once) return void (await renew());
      const { signal, stopListening } = listenForInterrupt();
      try {
        await renewUntil(signal, renew, output);
      } finally {
        stopListening();
      }
    });
}

/** @throws ServiceError when trying again cannot help: the lease has ended */
async function renewUntil(signal: AbortSignal, renew: () => Promise<LeaseAnswer>, output: Output): Promise<void> {
  let isOutageTold = false;
  while (!signal.aborted) {
    let pauseMs = RETRY_PAUSE_MS;
    try {
      pauseMs = (await renew()).ttlMs / RENEWALS_PER_TTL;
      isOutageTold = false;
    } catch (error) {
      if (!(error instanceof ServiceError) || error.retry === 'never') throw error;
      if (!isOutageTold) output.note(`latchkey: ${messageOf(error)}; retrying until Ctrl-C`);
      isOutageTold = true;
    }
    await delay(pauseMs, undefined, { signal }).catch(() => undefined);
  }
}

function addList(lease: Command, output: Output): void {
  lease
    .command('list')
    .description('Lists all leases, including client sessions.')
    .action(async (_flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const answer = await requestJson(options, { method: 'GET', path: '/v1/leases' });
      // The wire contract of leaseList.
      const { leases } = answer as ResultOf<'leaseList'>;
      if (options.json) return output.json({ leases });
      if (leases.length === 0) return output.line('no leases');
      output.line(
        formatTable<(typeof leases)[number]>(
          [
            { heading: 'LEASE', cell: (row) => row.id },
            { heading: 'TTL', cell: (row) => formatDuration(row.ttlMs), align: 'right' },
            INSTANCE_COLUMN,
          ],
          leases,
        ),
      );
    });
}

function leasePath(id: string): string {
  return `/v1/leases/${encodeURIComponent(id)}`;
}

function leaseAnswer(answer: Readonly<Record<string, unknown>>): LeaseAnswer {
  return { id: String(answer['id']), ttlMs: Number(answer['ttlMs']), remainingMs: Number(answer['remainingMs']) };
}
