import type * as Sdk from '@latchkey/sdk';
import { waitFor } from '../../../support/wait-for.js';
import { bearer, type HttpCall } from '../http-call.js';

export const LEASE_TTL_MS = 3_600_000;
export const SHORT_TOKEN_TTL_MS = 1_000;

/** The workload runs twice, so that both the checkpoint and the log tail hold every kind of record. */
export const PHASES = ['checkpoint', 'tail'] as const;
export type Phase = (typeof PHASES)[number];
export type Clients = {
  readonly sdk: typeof Sdk;
  readonly holder: Sdk.Latchkey;
  readonly waiter: Sdk.Latchkey;
  /** Connects another client, by default as an administrator. */
  readonly connect: (options: Pick<Sdk.ConnectOptions, 'clientName' | 'labels' | 'token'>) => Promise<Sdk.Latchkey>;
  readonly close: () => Promise<void>;
  /** Calls the HTTP API as an administrator, and throws unless that succeeds. */
  readonly http: (method: string, path: string, body?: object) => Promise<Record<string, unknown>>;
};

/** Returns calls that show what the tokens of this phase may do. */
export async function writePhase(phase: Phase, clients: Clients): Promise<HttpCall[]> {
  await writeBasics(phase, clients);
  await writeSettings(phase, clients);
  await takeLocks(phase, clients);
  return grantAccess(phase, clients);
}

async function writeBasics(phase: Phase, { sdk, holder, waiter }: Clients): Promise<void> {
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

async function writeSettings(phase: Phase, { holder, http }: Clients): Promise<void> {
  const config = holder.config(phase);
  await config.setSchema('limits/', { type: 'integer', minimum: 1 });
  await http('PUT', `/v1/config/${phase}/-/retention`, { versions: 2 });
  for (const max of [1, 2, 3]) await config.set('limits/max', max, { comment: `step ${max}` });
  await config.set('db/password', 'old password', { secret: true });
  await config.set('db/password', 'correct horse 🔑', { secret: true });
  await config.set('purged', 'gone');
  await using lock = await holder.lock(`${phase}/deploy`).acquire();
  const changes = [
    { key: 'db/host', value: 'db2' },
    { key: 'purged', delete: true as const },
  ];
  await config.apply(changes, { ifLockHeld: lock, comment: 'fail over' });
  await http('POST', `/v1/config/${phase}/-/purge`, { key: 'purged' });
}

/** Leaves every kind of lock held, and a hold with every `endReason` in the history. */
async function takeLocks(phase: Phase, { holder, waiter, http }: Clients): Promise<void> {
  for (const client of [holder, waiter]) await client.rwLock(`${phase}/shared`).read().acquire();
  await holder.rwLock(`${phase}/write`).write().acquire({ owner: 'writer' });
  await holder.lockAll([`${phase}/all/a`, `${phase}/all/b`]).acquire();
  await holder.lock(`${phase}/delay`, { lockDelayMs: 15_000 }).acquire();
  const semaphore = `${phase}/semaphore`;
  await holder.semaphore(semaphore, { permits: 3 }).acquire({ weight: 2 });
  waiter
    .semaphore(semaphore, { permits: 3 })
    .acquire({ weight: 2 })
    .catch(() => undefined);
  await waitFor('the waiter to queue', async () => (await holder.lock(semaphore).inspect()).queue[0]);

  const path = `/v1/locks/${phase}%2Fended`;
  const hold = async (ttlMs: number, terms: object): Promise<string> => {
    const lease = String((await http('POST', '/v1/leases', { ttlMs }))['id']);
    await http('POST', `${path}/acquire`, { lease, waitMs: 10_000, ...terms });
    return lease;
  };
  await hold(500, { lockDelayMs: 100 });
  await http('POST', `${path}/release`, { lease: await hold(LEASE_TTL_MS, { mode: 'shared' }) });
  await http('DELETE', `/v1/leases/${await hold(LEASE_TTL_MS, { permits: 2 })}`);
  await hold(LEASE_TTL_MS, { owner: 'evicted' });
  await http('DELETE', path);
}

/** Leaves a timed hold whose TTL was changed, and in the history one that expired and one that was released. */
export async function takeTimedLocks(phase: Phase, { holder }: Clients): Promise<void> {
  const timed = holder.timedLock([`${phase}/timed/a`, `${phase}/timed/b`], { ttlMs: LEASE_TTL_MS / 2 });
  await (await timed.acquire()).release();
  await holder.timedLock(`${phase}/timed/a`, { ttlMs: 500 }).acquire();
  await (await timed.acquire({ owner: 'cart 7' })).extend({ ttlMs: LEASE_TTL_MS });
}

async function grantAccess(phase: Phase, { http }: Clients): Promise<HttpCall[]> {
  const grants = [{ permission: 'read', resource: 'config', name: phase }];
  await http('POST', '/v1/auth/roles', { name: phase, grants });
  await http('POST', '/v1/auth/roles', { name: 'deleted' });
  await http('DELETE', '/v1/auth/roles/deleted');
  await http('PUT', '/v1/auth/certificates', { subject: `CN=${phase}`, roles: [phase] });
  const issue = (ttlMs?: number): Promise<Record<string, unknown>> =>
    http('POST', '/v1/auth/tokens', { identity: phase, roles: [phase], ttlMs });
  const tokens = [await issue(), await issue(SHORT_TOKEN_TTL_MS), await issue()];
  await http('DELETE', `/v1/auth/tokens/${String(tokens[2]?.['id'])}`);
  const paths = [`/v1/config/${phase}`, `/v1/config/${phase}?reveal=true`, '/v1/config/payments'];
  return tokens.flatMap(({ token }) => paths.map((path) => ({ path, headers: bearer(String(token)) })));
}

/** A write that the stored schema refuses. */
export const invalidWrite = (phase: Phase): HttpCall => ({
  method: 'PUT',
  path: `/v1/config/${phase}/limits%2Fmax`,
  body: { value: 0 },
});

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
    '/v1/elections',
    '/v1/auth/roles',
    '/v1/auth/tokens',
    '/v1/auth/certificates',
    // Not the whole log, to which every backup adds.
    ...['auth', 'token', 'role', 'certificate', 'config', 'lock', 'history'].map(
      (action) => `/v1/audit?action=${action}`,
    ),
    ...PHASES.flatMap((phase) => [
      `/v1/config/${phase}?reveal=true`,
      `/v1/config/${phase}/-/schemas`,
      ...['limits%2Fmax', 'db%2Fpassword', 'purged'].map((key) => `/v1/config/${phase}/${key}/history?reveal=true`),
      `/v1/locks/${phase}`,
      `/v1/locks/${phase}/history`,
      `/v1/locks/${phase}%2Fended/history`,
      `/v1/locks/${phase}%2Ftimed%2Fa`,
      `/v1/locks/${phase}%2Ftimed%2Fa/history`,
    ]),
    '/v1/leases',
    ...leases.map((id) => `/v1/leases/${id}`),
    ...versions.map(({ key, revision }) => `/v1/kv/${encodeURIComponent(key)}?revision=${revision}`),
  ].map((path) => ({ path }));
}
