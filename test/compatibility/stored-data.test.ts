import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createDatabase, queryOnce, testPostgres } from '../support/postgres.js';
import { TestCluster } from '../support/test-cluster.js';
import { EXPECTED, fixtureJson, fixtureText } from './fixture.js';
import { httpCall, type HttpAnswer } from './http-call.js';
import { readViews, type ViewContents } from './sql-views.js';

const NODES = ['n1', 'n2', 'n3'];

describe('the current build on the databases of the release', { tags: ['postgres'] }, () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    await queryOnce((await testPostgres()).url, 'CREATE ROLE latchkey_reader');
    const databaseUrls = new Map<string, string>();
    for (const id of NODES) {
      const url = await createDatabase();
      await queryOnce(url, fixtureText(`${id}.sql`));
      databaseUrls.set(id, url);
    }
    const { clusterId } = fixtureJson<{ clusterId: string }>('cluster.json');
    cluster = await TestCluster.start({ databaseUrls, settings: { LATCHKEY_CLUSTER_ID: clusterId } });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  async function expectReleasedAnswers(id: string): Promise<void> {
    for (const call of EXPECTED.calls) {
      const answer = await httpCall(cluster.url(id), call);
      expect(withSortedLeases(answer), call.path).toMatchObject(withSortedLeases(call.answer));
    }
  }

  it.each(NODES)('returns every key, version, lease, lock and idempotent answer from %s', expectReleasedAnswers);

  it('has not replaced any store with a copy from another node', async () => {
    for (const id of NODES) {
      const [row] = await queryOnce(cluster.databaseUrl(id), 'SELECT store_id FROM latchkey.status');
      expect(fixtureText(`${id}.sql`)).toContain(
        `INSERT INTO latchkey.store VALUES (1, '${String(row?.['store_id'])}'`,
      );
    }
  });

  it('shows the same columns and rows in the SQL views after its own checkpoint', async () => {
    await (await fetch(`${cluster.url('n1')}/v1/backup`)).arrayBuffer();
    const released = fixtureJson<ViewContents>('views.json');
    // Term, epoch and log indexes advance with every start.
    const status = { ...released['status'], rows: [{ node: 'n1', revision: EXPECTED.revision }] };
    expect(await readViews(cluster.databaseUrl('n1'))).toMatchObject({ ...released, status });
  });

  it('returns the same after a restart from that checkpoint', async () => {
    await cluster.kill('n1');
    cluster.startNode('n1');
    await cluster.leader();
    await expectReleasedAnswers('n1');
  });

  it.each(['checkpoint', 'tail'])('passes the lock stored in the %s to its waiter', async (name) => {
    const [url, path] = [cluster.url('n2'), `/v1/locks/${name}`];
    type Entry = { lease: string; fencingToken: number };
    const {
      holders: [holder],
      queue: [waiter],
    } = (await httpCall(url, { path })).body as Record<'holders' | 'queue', [Entry]>;
    expect((await httpCall(url, { method: 'PUT', path: `/v1/leases/${waiter.lease}/keepalive` })).status).toBe(200);
    await httpCall(url, { method: 'POST', path: `${path}/release`, body: { lease: holder.lease } });
    expect((await httpCall(url, { path })).body).toMatchObject({
      holders: [{ lease: waiter.lease, fencingToken: waiter.fencingToken }],
      queue: [],
    });
  });

  it('fails the comparison now that the data differs', async () => {
    await expect(expectReleasedAnswers('n1')).rejects.toThrow('to match object');
  });
});

/** The list of leases has no defined order: it changes when a node loads a checkpoint. */
function withSortedLeases({ status, body }: HttpAnswer): HttpAnswer {
  const leases = (body['leases'] as { id: string }[] | undefined)?.toSorted((a, b) => a.id.localeCompare(b.id));
  return { status, body: leases === undefined ? body : { ...body, leases } };
}
