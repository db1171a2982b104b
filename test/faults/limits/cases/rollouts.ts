import type { ClientRequest, RolloutPhase, RolloutStage } from '@latchkey/contracts';
import { waitFor } from '../../../support/wait-for.js';
import { times, type LimitCase } from '../limit-case.js';
import { keyOf } from '../sample-data.js';
import type { WireClient } from '../wire-client.js';
import { DAY_MS, expectCount, leaseIdOf, untilRemoved } from './write-data.js';

const MAX_CHANGED_KEYS = 10_000;
const MAX_READERS = 200_000;
const MAX_READERS_PER_SESSION = 1_000;
const MAX_LISTED_READERS = 10_000;
const MAX_RUNNING_ROLLOUTS = 100;
const KEPT_ROLLOUTS = 1_000;
/** Keys and instances of all running roll-outs. */
const MAX_PARTS = 20_000;
const INSTANCES = { tenfold: 1_000, limit: MAX_PARTS - 1 };
const HOUR_MS = 3_600_000;
/** Long enough to make all sessions canaries. */
const CROWD_TTL_MS = 60_000;
/** Each replacement looks at all participants, so a full frame of them can take a busy machine longer than a request may. */
const CLOSING_AT_ONCE = 100;
const EFFECT_LIMIT_MS = 120_000;
const APP = 'app';
const VALUE = Buffer.from(JSON.stringify('x'.repeat(100)));

type Started = { readonly namespace: string; readonly id: number };
type Change = { readonly namespace?: string; readonly keys?: number; readonly stages: readonly RolloutStage[] };

const report = (session: number, reader = 0, namespace = APP, path = ''): ClientRequest => ({
  op: 'configReport',
  lease: leaseIdOf(session),
  reader,
  namespaces: [namespace],
  path,
  revision: 1,
});

const grant = (wire: WireClient, sessions: number, ttlMs = DAY_MS): Promise<void> =>
  wire.askMany(sessions, (session) => ({ op: 'leaseGrant', id: leaseIdOf(session), ttlMs }));

/** Sessions that each read the whole namespace. */
async function join(wire: WireClient, sessions: number, ttlMs = DAY_MS): Promise<void> {
  await grant(wire, sessions, ttlMs);
  await wire.askMany(sessions, (session) => report(session));
}

async function start(wire: WireClient, { namespace = APP, keys = 1, stages }: Change): Promise<Started> {
  const changes = times(keys, (index) => ({ key: keyOf('k', index), value: VALUE }));
  const rollout = { stages, timeoutMs: HOUR_MS, ...(stages.length > 0 ? { bakeMs: HOUR_MS } : {}) };
  return { namespace, id: (await wire.ask({ op: 'rolloutStart', namespace, changes, rollout })).id };
}

const reach = (wire: WireClient, started: Started, phase: RolloutPhase): Promise<unknown> =>
  waitFor(
    `the phase ${phase}`,
    async () => ((await wire.ask({ op: 'rolloutStatus', ...started })).rollout?.phase === phase ? true : null),
    EFFECT_LIMIT_MS,
  );

/** Takes a roll-out to all sessions, as far as its bake. */
async function bake(wire: WireClient, sessions: number, keys = 1): Promise<Started> {
  const started = await start(wire, { keys, stages: ['100%'] });
  const { id } = started;
  for (const [verdict, next] of [
    ['accepted', 'stage'],
    ['applied', 'bake'],
  ] as const) {
    await wire.askMany(sessions, (session) => ({ op: 'rolloutAssignments', lease: leaseIdOf(session) }));
    await wire.askMany(sessions, (session) => ({ op: 'rolloutReport', lease: leaseIdOf(session), id, verdict }));
    await reach(wire, started, next);
  }
  return started;
}

export const ROLLOUT_CASES: readonly LimitCase[] = [
  {
    name: 'readers',
    drives: ['configReport', 'configReportEnd', 'leaseRevoke'],
    unit: 'readers, 1,000 in a session',
    sizes: { tenfold: 10_000, limit: MAX_READERS },
    prepare: async ({ caller }, size) => {
      const [wire, sessions] = [await caller.wire(), size / MAX_READERS_PER_SESSION];
      await grant(wire, sessions);
      return async () => {
        await wire.askMany(size, (index) => report(index % sessions, Math.floor(index / sessions)));
        await start(wire, { stages: [] });
        await wire.askMany(MAX_READERS_PER_SESSION, (reader) => ({
          op: 'configReportEnd',
          lease: leaseIdOf(0),
          reader,
        }));
        await wire.askMany(sessions, (session) => ({ op: 'leaseRevoke', id: leaseIdOf(session) }));
      };
    },
  },
  {
    name: 'problem-reports',
    drives: ['holdReport', 'configStartFailed'],
    unit: 'reports of each kind',
    sizes: { tenfold: 1_000, limit: 10_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await grant(wire, 1);
      const failure = { lease: leaseIdOf(0), namespaces: [APP], rejectedRevision: 1, reason: 'no' };
      return async () => {
        await wire.askMany(size, (index) => ({ op: 'configStartFailed', path: `p${index}`, ...failure }));
        await wire.askMany(size, (index) => ({
          op: 'holdReport',
          event: 'failed',
          space: 'locks',
          names: [`l${index}`],
          fencingToken: 1,
        }));
      };
    },
  },
  {
    name: 'reader-status',
    drives: ['configStatus'],
    unit: 'readers of different settings',
    sizes: { tenfold: 1_000, limit: MAX_LISTED_READERS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await grant(wire, size);
      await wire.askMany(size, (session) => report(session, 0, APP, keyOf('k', session)));
      const changes = times(size, (index) => ({ key: keyOf('k', index), value: VALUE }));
      await wire.ask({ op: 'configChange', namespace: APP, changes });
      return async () =>
        expectCount('readers', (await wire.ask({ op: 'configStatus', namespace: APP })).instances.length, size);
    },
  },
  {
    name: 'rollout-keys',
    drives: ['rolloutStart', 'rolloutAssignments', 'rolloutPromote'],
    unit: 'settings, to 20 instances',
    sizes: { tenfold: 100, limit: MAX_CHANGED_KEYS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await join(wire, 20);
      return async () => wire.ask({ op: 'rolloutPromote', ...(await bake(wire, 20, size)) });
    },
  },
  {
    name: 'plan',
    drives: ['configApply', 'POST /v1/config/{}/-/plan'],
    unit: 'settings, to as many silent instances',
    sizes: { tenfold: 1_000, limit: MAX_LISTED_READERS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await join(wire, size);
      const keys = times(size, (index) => keyOf('k', index));
      const body = { changes: keys.map((key) => ({ key, value: 'x'.repeat(100) })), timeoutMs: 2_000 };
      const changes = keys.map((key) => ({ key, value: VALUE, replace: true }));
      return async () => {
        const { instances } = await caller.http<{ instances: unknown[] }>(`POST /v1/config/{${APP}}/-/plan`, body);
        expectCount('verdicts', instances.length, size);
        await wire.ask({ op: 'configApply', namespace: APP, changes, strict: true });
      };
    },
  },
  {
    name: 'rollouts-http',
    drives: [
      'GET /v1/config/{}/-/status',
      'POST /v1/config/{}/-/rollouts',
      'GET /v1/config/{}/-/rollouts/{}',
      'POST /v1/config/{}/-/rollouts/{}/promote',
      'POST /v1/config/{}/-/rollouts/{}/abort',
      'GET /v1/rollouts',
    ],
    unit: 'settings, to as many instances',
    sizes: { tenfold: 1_000, limit: MAX_LISTED_READERS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await join(wire, size);
      const base = `/v1/config/{${APP}}/-`;
      const changes = times(size, (index) => ({ key: keyOf('k', index), value: 'x'.repeat(100) }));
      const body = { changes, rollout: { stages: [1], timeoutMs: HOUR_MS } };
      const begin = async (): Promise<number> => (await caller.http<Started>(`POST ${base}/rollouts`, body)).id;
      return async () => {
        await caller.http(`POST ${base}/rollouts/{${await begin()}}/abort`);
        const id = await begin();
        await wire.askMany(size, (at) => ({ op: 'rolloutReport', lease: leaseIdOf(at), id, verdict: 'accepted' }));
        await reach(wire, { namespace: APP, id }, 'stage');
        await caller.http(`GET ${base}/rollouts/{${id}}`);
        await caller.http(`POST ${base}/rollouts/{${id}}/promote`);
        await caller.http(`GET ${base}/status`);
        await caller.http('GET /v1/rollouts');
      };
    },
  },
  {
    name: 'rollout-instances',
    drives: ['watchRollouts', 'rolloutReport', 'rolloutHealth', 'rolloutStatus', 'rolloutAbort'],
    unit: 'canaries',
    sizes: INSTANCES,
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await join(wire, size);
      return async () => {
        // A connection has one such watch.
        for (let session = 0; session < 1_000; session += 1)
          await (await caller.wire()).ask({ op: 'watchRollouts', lease: leaseIdOf(session) });
        const started = await bake(wire, size);
        await wire.askMany(size, (session) => ({ op: 'rolloutHealth', lease: leaseIdOf(session), id: started.id }));
        await wire.ask({ op: 'rolloutAbort', ...started });
      };
    },
  },
  {
    name: 'canaries-close',
    drives: ['leaseRevoke'],
    unit: 'instances, half of them canaries',
    sizes: INSTANCES,
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await join(wire, size);
      const started = await start(wire, { stages: ['50%'] });
      const { id } = started;
      await wire.askMany(size, (at) => ({ op: 'rolloutReport', lease: leaseIdOf(at), id, verdict: 'accepted' }));
      await reach(wire, started, 'stage');
      // Each one that closes is replaced by the next.
      return async () => {
        await wire.askMany(size, (session) => ({ op: 'leaseRevoke', id: leaseIdOf(session) }), CLOSING_AT_ONCE);
        // The roll-out now waits for new instances, as during a deploy.
        const { rollout } = await wire.ask({ op: 'rolloutStatus', ...started });
        expectCount('instances', rollout?.instanceCount ?? NaN, 0);
        await wire.ask({ op: 'rolloutAbort', ...started });
      };
    },
  },
  {
    name: 'canaries-expire-together',
    drives: ['POST /v1/leadership/transfer'],
    unit: 'canaries',
    sizes: INSTANCES,
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await join(wire, size, CROWD_TTL_MS);
      await bake(wire, size);
      // A new leader counts all leases from the same moment.
      return async () => {
        await caller.http('POST /v1/leadership/transfer', {});
        await untilRemoved(caller, null, ({ dataBytes }) => dataBytes < size);
      };
    },
  },
  {
    name: 'rollouts-overwritten',
    drives: ['delete', 'rolloutList'],
    unit: 'running roll-outs of 199 settings',
    sizes: { tenfold: 10, limit: MAX_RUNNING_ROLLOUTS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await grant(wire, 1);
      await wire.askMany(size, (index) => report(0, index, keyOf('n', index)));
      await wire.askMany(size, (at) => ({ op: 'put', key: `config/${keyOf('n', at)}/${keyOf('k', 0)}`, value: VALUE }));
      const startAll = (keys: number): Promise<Started[]> =>
        Promise.all(times(size, (index) => start(wire, { namespace: keyOf('n', index), keys, stages: [] })));
      for (let round = 1; round < KEPT_ROLLOUTS / MAX_RUNNING_ROLLOUTS; round += 1)
        await Promise.all((await startAll(20)).map((started) => wire.ask({ op: 'rolloutAbort', ...started })));
      await startAll(MAX_PARTS / MAX_RUNNING_ROLLOUTS - 1);
      return async () => {
        await wire.ask({ op: 'delete', range: { prefix: 'config/' } });
        const { rollouts } = await wire.ask({ op: 'rolloutList' });
        expectCount('overwritten', rollouts.filter(({ abort }) => abort?.cause === 'overwritten').length, size);
      };
    },
  },
];
