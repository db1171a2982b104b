import type * as Sdk from '@latchkey/sdk';
import { waitFor } from '../../support/wait-for.js';
import type { HttpCall } from '../http-call.js';

export const LEASE_TTL_MS = 3_600_000;

/** The workload runs twice, so that both the checkpoint and the log tail hold every kind of record. */
export type Phase = 'checkpoint' | 'tail';
export type Clients = { readonly sdk: typeof Sdk; readonly holder: Sdk.Latchkey; readonly waiter: Sdk.Latchkey };

export async function writePhase(phase: Phase, { sdk, holder, waiter }: Clients): Promise<void> {
  const { kv } = holder;
  await kv.put(`${phase}/text`, 'first');
  await kv.put(`${phase}/text`, 'Grüße, 世界 🔑');
  await kv.put(`${phase}/ключ with spaces`, '');
  await kv.put(`${phase}/bytes`, Uint8Array.of(0, 255, 128, 10, 39, 92));
  await kv.put(`${phase}/deleted/a`, 'gone');
  await kv.delete({ prefix: `${phase}/deleted/` });
  await kv
    .txn()
    .if(sdk.compare(`${phase}/text`).version.equals(2))
    .then(sdk.operation.put(`${phase}/txn/a`, '1'), sdk.operation.put(`${phase}/txn/b`, '2'))
    .commit();

  const config = holder.config('payments');
  const { revision } = await config.set('limits/max', phase === 'checkpoint' ? 100 : 300);
  await config.set('limits/max', 250.5, { ifRevision: revision });
  await config.delete('limits/max');
  await config.rollback('limits/max', { toRevision: revision });
  await config.set(phase, { currencies: ['EUR', 'CHF'], enabled: true, note: null });

  const live = await holder.lease({ ttlMs: LEASE_TTL_MS });
  await kv.put(`${phase}/leased`, 'alive', { lease: live.id });
  const revoked = await holder.lease({ ttlMs: LEASE_TTL_MS });
  await kv.put(`${phase}/revoked`, 'gone', { lease: revoked.id });
  await revoked.revoke();

  await waiter.lock(phase).run(() => undefined, { owner: 'earlier holder' });
  await holder.lock(phase).acquire({ owner: { job: 'holder' } });
  // Still waiting when the cluster is dumped.
  waiter
    .lock(phase)
    .acquire({ owner: { job: 'waiter' } })
    .catch(() => undefined);
  await waitFor('the waiter to queue', async () => (await holder.lock(phase).inspect()).queue[0]);
  const leadership = await holder.election(phase).campaign({ step: 1 });
  await leadership.proclaim({ step: 2 });
}

/** Repeating this write must return its first answer and change nothing. */
export function idempotentWrite(phase: Phase): HttpCall {
  return {
    method: 'PUT',
    path: `/v1/kv/${phase}%2Fonce`,
    body: { value: 'once' },
    headers: { 'Idempotency-Key': phase },
  };
}

/** Reads that together return every stored value: each version of each key, and all leases and queues. */
export function readsOf(
  versions: readonly { readonly key: string; readonly revision: number }[],
  leases: readonly string[],
): HttpCall[] {
  return [
    '/v1/kv?prefix=',
    '/v1/config/payments',
    '/v1/config/payments/limits%2Fmax',
    '/v1/config/payments/limits%2Fmax/history',
    '/v1/locks',
    '/v1/locks/checkpoint',
    '/v1/locks/tail',
    '/v1/leases',
    ...leases.map((id) => `/v1/leases/${id}`),
    ...versions.map(({ key, revision }) => `/v1/kv/${encodeURIComponent(key)}?revision=${revision}`),
  ].map((path) => ({ path }));
}
