import { expect } from 'vitest';
import type { CheckedApi } from '../checked-api.js';

const LONG_MS = 600_000;
const PATIENT = { timeout: 60_000 };
const newLease = async (api: CheckedApi): Promise<unknown> =>
  (await api.ok('grantLease', { body: { ttlMs: LONG_MS } }))['id'];

export async function tourLeases(api: CheckedApi): Promise<void> {
  const id = await newLease(api);
  await api.ok('putKey', { key: 'leased', lease: id, body: { value: '' } });
  await api.ok('listLeases');
  await api.ok('listInstances');
  const body = { ttlMs: LONG_MS / 2 };
  expect(await api.ok('setLeaseTtl', { id, body })).toMatchObject(body);
  expect(await api.ok('keepLeaseAlive', { id })).toMatchObject(body);
  const operations = ['getLease', 'keepLeaseAlive', 'revokeLease'];
  for (const operation of operations) await api.ok(operation, { id });
  for (const operation of operations) await api.fails('LEASE_NOT_FOUND', operation, { id });
  await api.fails('LEASE_NOT_FOUND', 'setLeaseTtl', { id, body });
  await api.fails('LEASE_EXISTS', 'grantLease', { body: { id, ttlMs: LONG_MS } });
}

export async function tourLocks(api: CheckedApi): Promise<void> {
  const [name, lease, rival] = ['jobs/nightly', await newLease(api), await newLease(api)];
  await api.ok('acquireLock', { name, body: { lease, owner: { host: 'a' } } });
  await api.fails('LOCK_HELD', 'acquireLock', { name, body: { lease: rival } });
  await api.fails('LOCK_WAIT_TIMEOUT', 'acquireLock', { name, body: { lease: rival, waitMs: 1 } });
  await api.fails('LOCK_NOT_HELD', 'releaseLock', { name, body: { lease: rival } });
  const waiting = api.ok('acquireLock', { name, body: { lease: rival, waitMs: LONG_MS } });
  await expect.poll(() => api.ok('getLock', { name }), PATIENT).toMatchObject({ queue: [{ lease: rival }] });
  await api.ok('releaseLock', { name, body: { lease } });
  const { fencingToken } = await waiting;
  await api.ok('getLockHistory', { name });
  await api.ok('acquireLock', { name: 'pool', body: { lease, permits: 3, weight: 2, caller: 'a', lockDelayMs: 100 } });
  await api.fails('PERMITS_MISMATCH', 'acquireLock', { name: 'pool', body: { lease: rival, permits: 4 } });
  await api.ok('acquireAllLocks', { body: { lease, names: ['x', 'y'] } });
  await api.ok('listLocks');
  await api.fails('REVISION_MISMATCH', 'forceReleaseLock', { name, 'if-match': 1 });
  await api.ok('forceReleaseLock', { name, 'if-match': fencingToken });
}

export async function tourElections(api: CheckedApi): Promise<void> {
  const [name, lease, rival] = ['scheduler', await newLease(api), await newLease(api)];
  await api.ok('getElection', { name });
  await api.events('watchElection', { name });
  await api.ok('campaign', { name, body: { lease, value: 'a' } });
  await api.fails('LOCK_HELD', 'campaign', { name, body: { lease: rival } });
  const waiting = api.ok('campaign', { name, body: { lease: rival, waitMs: LONG_MS } });
  await expect.poll(() => api.ok('getElection', { name }), PATIENT).toMatchObject({ candidates: [{ lease: rival }] });
  await api.ok('proclaim', { name, body: { lease, value: { port: 1 } } });
  await api.fails('LOCK_NOT_HELD', 'proclaim', { name, body: { lease: rival, value: 1 } });
  await api.events('watchElection', { name });
  await api.ok('listElections');
  await api.ok('resign', { name, body: { lease } });
  const { fencingToken } = await waiting;
  await api.fails('REVISION_MISMATCH', 'deposeLeader', { name, 'if-match': 1 });
  expect(await api.ok('deposeLeader', { name, 'if-match': fencingToken })).toMatchObject({ released: true });
  await api.ok('campaign', { name, body: { lease } });
}
