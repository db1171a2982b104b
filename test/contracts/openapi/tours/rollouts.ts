import { PROTOCOL_VERSION } from '@latchkey/contracts';
import { expect, onTestFinished } from 'vitest';
import { TestClient } from '../../../../apps/server/src/test-support/test-client.js';
import type { CheckedApi } from '../checked-api.js';

const HOUR_MS = 3_600_000;
const namespace = 'fleet';
const changes = [{ key: 'max', value: 2 }];
const rollout = { stages: [1, '100%'], bakeMs: HOUR_MS, timeoutMs: HOUR_MS };

/** An instance that reads the namespace. It answers only when the returned function is called. */
async function joinFleet(api: CheckedApi): Promise<(id: unknown, verdict: string) => Promise<void>> {
  const wire = await TestClient.open(api.url, { protocolVersion: PROTOCOL_VERSION }, undefined, api.headers);
  onTestFinished(() => wire.close());
  const { id: lease } = await api.ok('grantLease', { body: { ttlMs: HOUR_MS } });
  const send = async (request: object): Promise<void> =>
    expect(await wire.start({ ...request, lease }).answer).toMatchObject({ ok: true });
  await send({ op: 'configReport', reader: 0, namespaces: [namespace], path: '', revision: 1 });
  return (id, verdict) => send({ op: 'rolloutReport', id, verdict, reason: 'too high' });
}

export async function tourRollouts(api: CheckedApi): Promise<void> {
  const { revision } = await api.ok('setSetting', { namespace, key: 'max', body: { value: 1 } });
  const start = { namespace, body: { changes, rollout } };
  await api.fails('NO_INSTANCES', 'startRollout', start);
  expect(await api.ok('planChange', { namespace, body: { changes } })).toMatchObject({ accepted: true, instances: [] });
  const report = await joinFleet(api);
  const unchanged = { changes: [{ key: 'other', delete: true }], timeoutMs: 2_000 };
  expect(await api.ok('planChange', { namespace, body: unchanged })).toMatchObject({
    instances: [{ verdict: 'silent' }],
  });
  expect(await api.ok('getNamespaceStatus', { namespace, revision })).toMatchObject({
    instances: [{ state: 'behind' }],
  });

  const { id } = await api.ok('startRollout', { ...start, 'idempotency-key': 'roll' }, 202);
  expect(await api.ok('startRollout', { ...start, 'idempotency-key': 'roll' }, 202)).toMatchObject({ id });
  await api.fails('CONFLICT', 'startRollout', start);
  await api.fails('STRICT_REFUSED', 'setSetting', { namespace, key: 'max', body: { value: 1, strict: true } });
  await api.fails('CONFLICT', 'promoteRollout', { namespace, id });
  await api.fails('NOT_FOUND', 'getRollout', { namespace: 'other', id });
  await api.fails('INVALID_ARGUMENT', 'getRollout', { namespace, id: '0x1' });
  await report(id, 'accepted');
  await expect
    .poll(() => api.ok('getRollout', { namespace, id }))
    .toMatchObject({ phase: 'stage', instances: [{ state: 'applying' }] });
  expect(await api.ok('getRollout', { namespace, id, candidate: true })).toMatchObject({
    candidate: { changes: [{ key: 'max', before: 1, after: 2 }] },
  });
  await api.ok('promoteRollout', { namespace, id });
  await api.fails('CONFLICT', 'abortRollout', { namespace, id });

  const file = { format: 'yaml', content: 'max: 3', rollout };
  await report((await api.ok('importNamespace', { namespace, body: file }))['rolloutId'], 'rejected');
  const back = { namespace, body: { revision, rollout } };
  await api.ok('abortRollout', { namespace, id: (await api.ok('rollBackNamespace', back))['rolloutId'] });
  const { rolloutId } = await api.ok('rollBackSetting', { ...back, key: 'max' });
  await api.ok('abortRollout', { namespace, id: rolloutId, body: { comment: 'not now' } });
  expect((await api.ok('listRollouts', { namespace }))['rollouts']).toMatchObject([
    { abort: { message: expect.stringMatching(/^aborted on request of \S+: not now$/) } },
    { abort: { cause: 'operator' } },
    { abort: { cause: 'rejected', instance: {} } },
    { id, phase: 'promoted' },
  ]);
  expect(await api.ok('getSetting', { namespace, key: 'max' })).toMatchObject({ value: 2 });

  // A plan that is lost on the way must not turn into a plain write.
  const body = JSON.stringify({ ...file, rollout: null });
  const url = `${api.url}/v1/config/${namespace}/-/import`;
  expect((await fetch(url, { method: 'POST', headers: api.headers, body })).status).toBe(400);
}
