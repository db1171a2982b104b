import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '@latchkey/sdk';
import { ROOT } from '../../repo/rules/source-files.js';
import { queryOnce } from '../../support/postgres.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { STEADY_LEADER } from '../../support/stalls.js';
import { waitFor } from '../../support/wait-for.js';
import { clusterVersionOf, isAtLeast } from '../releases.js';
import { keyValueSettings } from './build-stores.js';
import { EMBEDDED_CLUSTERS, KEY_VALUE_CLUSTERS, POSTGRES_CLUSTERS, type Fixtures } from './fixture.js';
import { bearer, httpCall, type HttpAnswer } from './http-call.js';
import { testResumedJobs } from './resumed-jobs.js';
import { readViews, type ViewContents } from './sql-views.js';

const NODES = ['n1', 'n2', 'n3'];
/** No recorded call changes the data, and reads that arrive together share one round trip to the leader. */
const CALLS_AT_ONCE = 16;

async function startOn(fixtures: Fixtures, started: readonly string[] = NODES): Promise<ServerCluster> {
  const storage = fixtures.has('n1.sql') ? 'postgres' : 'embedded';
  const settings = {
    ...STEADY_LEADER,
    LATCHKEY_CLUSTER_ID: fixtures.json<{ clusterId: string }>('cluster.json').clusterId,
    ...(fixtures.has('encryption-keys') ? { LATCHKEY_ENCRYPTION_KEYS: fixtures.text('encryption-keys').trim() } : {}),
    ...(KEY_VALUE_CLUSTERS.includes(fixtures) ? keyValueSettings(ROOT) : {}),
  };
  const cluster = await ServerCluster.prepare({ storage, settings });
  for (const id of NODES) {
    if (storage === 'postgres') await queryOnce(cluster.databaseUrl(id), fixtures.text(`${id}.sql`));
    else fixtures.copyStore(id, cluster.dataDirectory(id));
  }
  for (const id of started) cluster.startNode(id);
  return cluster;
}

const ready = (cluster: ServerCluster, id: string): Promise<boolean> =>
  waitFor(
    () => `${id}: ${cluster.output(id)}`,
    async () => (await fetch(`${cluster.url(id)}/readyz`)).ok || null,
    60_000,
  );

export function testStoredData(isChosen: (fixtures: Fixtures) => boolean): void {
  describe('the current build on Postgres', { tags: ['postgres'] }, () => {
    describe.each(POSTGRES_CLUSTERS.filter(isChosen))('with the databases of $name', checkStores);
    const heldBack = POSTGRES_CLUSTERS.filter((fixtures) => fixtures.isHeldBack && isChosen(fixtures));
    it.each(heldBack)('raises $name before it is ready, although a member is absent', expectRaiseByMajority);
  });
  describe.each([...EMBEDDED_CLUSTERS, ...KEY_VALUE_CLUSTERS].filter(isChosen))(
    'the current build on the files of $name',
    checkStores,
  );
}

async function expectRaiseByMajority(fixtures: Fixtures): Promise<void> {
  const { calls, token } = fixtures.expected;
  const read = calls.find(({ path }) => path === '/v1/kv?prefix=') ?? expect.unreachable();
  await using cluster = await startOn(fixtures, ['n1', 'n2']);
  async function expectRaised(id: string): Promise<void> {
    await ready(cluster, id);
    const status = await httpCall(cluster.url(id), { path: '/v1/status' }, token);
    expect(status.body['clusterVersion']).toBeGreaterThanOrEqual(clusterVersionOf(fixtures));
    expect(await httpCall(cluster.url(id), read, token)).toMatchObject(read.answer);
  }
  await Promise.all(['n1', 'n2'].map(expectRaised));
  cluster.startNode('n3');
  await expectRaised('n3');
}

function checkStores(fixtures: Fixtures): void {
  const { calls, revision, token } = fixtures.expected;
  let cluster: ServerCluster;
  beforeAll(async () => {
    cluster = await startOn(fixtures);
    await Promise.all(NODES.map((id) => ready(cluster, id)));
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  async function expectReleasedAnswers(id: string): Promise<void> {
    for (let first = 0; first < calls.length; first += CALLS_AT_ONCE) {
      const checks = calls.slice(first, first + CALLS_AT_ONCE).map(async (call) => {
        const answer = await httpCall(cluster.url(id), call, token);
        expect(withSortedLeases(answer), call.path).toMatchObject(withSortedLeases(call.answer));
      });
      await Promise.all(checks);
    }
  }

  it.each(NODES)('returns every recorded response from %s', expectReleasedAnswers);

  it('has opened each store, and discarded none', () => {
    for (const id of NODES) expect(cluster.output(id)).not.toMatch(/rejoin/);
  });

  if (fixtures.has('views.json')) {
    it('has not replaced any store with a copy from another node', async () => {
      for (const id of NODES) {
        const [row] = await queryOnce(cluster.databaseUrl(id), 'SELECT store_id FROM latchkey.status');
        expect(fixtures.text(`${id}.sql`)).toContain(
          `INSERT INTO latchkey.store VALUES (1, '${String(row?.['store_id'])}'`,
        );
      }
    });

    it('shows the same columns and rows in the SQL views after its own checkpoint', async () => {
      await (await fetch(`${cluster.url('n1')}/v1/backup`, { headers: bearer(token) })).arrayBuffer();
      const released = fixtures.json<ViewContents>('views.json');
      // Term, epoch and log indexes advance with every start.
      const status = { ...released['status'], rows: [{ node: 'n1', revision }] };
      expect(await readViews(cluster.databaseUrl('n1'))).toMatchObject({ ...released, status });
    });
  }

  it('returns the same after a restart', async () => {
    await cluster.kill('n1');
    cluster.startNode('n1');
    await ready(cluster, 'n1');
    await expectReleasedAnswers('n1');
  });

  it.each(['checkpoint', 'tail'])('passes the lock stored in the %s to its waiter', async (name) => {
    const [url, path] = [cluster.url('n2'), `/v1/locks/${name}`];
    type Entry = { lease: string; fencingToken: number };
    const {
      holders: [holder],
      queue: [waiter],
    } = (await httpCall(url, { path }, token)).body as Record<'holders' | 'queue', [Entry]>;
    expect((await httpCall(url, { method: 'PUT', path: `/v1/leases/${waiter.lease}/keepalive` }, token)).status).toBe(
      200,
    );
    await httpCall(url, { method: 'POST', path: `${path}/release`, body: { lease: holder.lease } }, token);
    expect((await httpCall(url, { path }, token)).body).toMatchObject({
      holders: [{ lease: waiter.lease, fencingToken: waiter.fencingToken }],
      queue: [],
    });
  });

  if (calls.some(({ path }) => path === '/v1/rollouts'))
    it.each(['checkpoint', 'tail'])('stores the candidate of the roll-out that runs in the %s', async (phase) => {
      const call = async (path: string, method = 'GET'): Promise<HttpAnswer['body']> =>
        (await httpCall(cluster.url('n2'), { method, path }, token)).body;
      const namespace = `${phase}-baking`;
      const [running] = (await call(`/v1/rollouts?namespace=${namespace}`))['rollouts'] as [{ id: number }];
      await call(`/v1/config/${namespace}/-/rollouts/${running.id}/promote`, 'POST');
      expect(await call(`/v1/config/${namespace}?prefix=limits/&reveal=true`)).toMatchObject({
        entries: [{ value: 5 }, { value: 'battery staple', secret: true }],
      });
    });

  if (isAtLeast(fixtures, '0.7.0') && !fixtures.isHeldBack) testTimedHolds(fixtures, () => cluster.url('n2'));
  if (isAtLeast(fixtures, '0.5.0')) testResumedJobs(fixtures, () => cluster.url('n2'));

  it('fails the comparison now that the data differs', async () => {
    await expect(expectReleasedAnswers('n1')).rejects.toThrow('to match object');
  });
}

function testTimedHolds({ expected: { calls, token = '' } }: Fixtures, url: () => string): void {
  it.each(['checkpoint', 'tail'])('resumes, extends and releases the timed hold in the %s', async (phase) => {
    const recorded = calls.find(({ path }) => path === `/v1/locks/${phase}%2Ftimed%2Fa`) ?? expect.unreachable();
    const [{ holdId, fencingToken }] = recorded.answer.body['holders'] as [{ holdId: string; fencingToken: number }];
    await using client = await connect({ endpoints: [url()], token, sessionTtlMs: 60_000, requestTimeoutMs: 60_000 });
    const timed = client.timedLock([`${phase}/timed/a`, `${phase}/timed/b`], { ttlMs: 60_000 });
    const hold = await timed.resume(holdId);
    expect(hold?.fencingToken).toBe(fencingToken);
    await hold?.extend({ ttlMs: 90_000 });
    expect(await client.lock(`${phase}/timed/b`).inspect()).toMatchObject({ holders: [{ ttlMs: 90_000 }] });
    await hold?.release();
    await using next = await timed.acquire({ waitMs: 0 });
    expect(next.fencingToken).toBeGreaterThan(fencingToken);
  });
}

/** The list of leases has no defined order: it changes when a node loads a checkpoint. */
function withSortedLeases({ status, body }: HttpAnswer): HttpAnswer {
  const leases = (body['leases'] as { id: string }[] | undefined)?.toSorted((a, b) => a.id.localeCompare(b.id));
  return { status, body: leases === undefined ? body : { ...body, leases } };
}
