import { expect, it } from 'vitest';
import { connect, SchemaViolationError } from '@latchkey/sdk';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const KEYS = 2_000;
const CLIENTS = 10;
const WATCHERS_PER_CLIENT = 20;
const CHANGES = 500;
const KILLS_AT = [150, 350];
const COMPACTION_AT = 200;
const TIMEOUT_MS = 300_000;

it('keeps 200 watchers exact through 500 changes, two leader kills and a compaction', async () => {
  // Few log entries are kept, so a restarted node gets history and schema in a snapshot.
  await using cluster = await ServerCluster.start({
    storage: 'embedded',
    settings: { LATCHKEY_SNAPSHOT_ENTRIES: '20' },
  });
  const open = (endpoints = cluster.endpoints) =>
    connect({ endpoints, sessionTtlMs: TIMEOUT_MS, requestTimeoutMs: 60_000 });
  await using writer = await open();
  const config = writer.config('fleet');
  await config.setSchema('', { type: 'integer', minimum: 0 });
  const initial = Array.from({ length: KEYS }, (_, n) => [`k${n}`, n] as const);
  const imported = await config.import(initial.map(([key, n]) => `${key}: ${n}`).join('\n'), {
    format: 'yaml',
    comment: 'first',
  });
  expect(imported.changes).toHaveLength(KEYS);

  // One client knows only the first leader, so its watchers are away during the compaction.
  const firstLeader = await cluster.leader();
  const clients = await Promise.all(
    Array.from({ length: CLIENTS }, (_, n) => open(n === 0 ? [cluster.url(firstLeader)] : undefined)),
  );
  await using _closing = {
    [Symbol.asyncDispose]: async () => void (await Promise.all(clients.map((client) => client.close()))),
  };
  const forbidden: unknown[] = [];
  const watchers = clients.flatMap((client) =>
    Array.from({ length: WATCHERS_PER_CLIENT }, () => {
      const watcher = { values: new Map<string, number>(initial), revision: 0, resets: 0 };
      void (async () => {
        for await (const change of client.config('fleet').watch<number>('', { fromRevision: imported.revision + 1 })) {
          if (change.type === 'reset') Object.assign(watcher, { values: new Map(), resets: watcher.resets + 1 });
          if (change.type === 'delete') watcher.values.delete(change.key);
          else
            for (const { key, value } of change.type === 'reset' ? change.entries : [change]) {
              if (!Number.isInteger(value) || value < 0) forbidden.push(value);
              watcher.values.set(key, value);
            }
          watcher.revision = change.revision;
        }
      })();
      return watcher;
    }),
  );

  let { revision } = imported;
  let killed = firstLeader;
  for (let step = 0; step < CHANGES; step += 1) {
    if (KILLS_AT.includes(step)) {
      if (step === KILLS_AT[0])
        await waitFor(
          'the first leader to lead',
          async () =>
            (await cluster.leader()) === firstLeader ||
            (await callNode(cluster.url(firstLeader), 'POST', '/v1/leadership/transfer', { to: firstLeader }).then(
              () => null,
            )),
        );
      await cluster.kill((killed = await cluster.leader()));
    }
    if (KILLS_AT.includes(step - 100)) cluster.startNode(killed);
    if (step === COMPACTION_AT)
      expect((await callNode(cluster.url(await cluster.leader()), 'POST', '/v1/compact', { revision })).status).toBe(
        200,
      );
    const key = `k${(step * 7) % KEYS}`;
    if (step % 10 === 0) await expect(config.set(key, -1)).rejects.toThrow(SchemaViolationError);
    ({ revision } = await (step % 9 === 8 ? config.delete(key) : config.set(key, KEYS + step)));
  }

  await waitFor('all watchers', () => watchers.every((watcher) => watcher.revision >= revision) || null, 120_000);
  const held = await config.getAll();
  expect(
    watchers.filter(
      ({ values }) => values.size !== held.length || held.some(({ key, value }) => values.get(key) !== value),
    ),
  ).toHaveLength(0);
  expect(forbidden).toEqual([]);
  expect(watchers[0]?.resets).toBeGreaterThan(0);

  await cluster.leader();
  expect(new Set((await cluster.settled()).map(({ stateHash }) => stateHash)).size).toBe(1);
  for (const url of cluster.endpoints) {
    const { body } = await callNode(url, 'GET', '/v1/config/fleet/k7/history');
    expect(body['versions']).toMatchObject([{ value: 7, comment: 'first' }, { value: KEYS + 1 }]);
  }
});
