// @module-tag posix
// @module-tag postgres
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Program } from '../../support/launcher/program.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { createDatabase, queryOnce } from '../../support/postgres.js';
import { ServerCluster } from '../../support/server-cluster.js';

const PATIENCE = { timeout: 60_000, interval: 200 };
/** The window in which the test freezes a replica between its read and its write. */
const SLOW_PARTNER_MS = 3_000;

type Replica = { readonly process: Program; readonly url: string };

let project: PackageProject;
let cluster: ServerCluster;
let admin: Latchkey;
let databaseUrl: string;
let replicas: readonly [Replica, Replica];

beforeAll(async () => {
  project = await PackageProject.create({ copy: 'examples/nest-orders' });
  await project.run('tsc');
  cluster = await ServerCluster.start({ storage: 'embedded' });
  admin = await connect({ endpoints: cluster.endpoints });
  databaseUrl = await createDatabase();
  replicas = await Promise.all([startReplica(), startReplica()]);
}, INSTALL_TIMEOUT_MS);

afterAll(async () => {
  for (const { process } of replicas ?? []) await process.stop('SIGKILL');
  await admin?.close();
  await project?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
});

async function startReplica(): Promise<Replica> {
  const env = {
    PORT: '0',
    DATABASE_URL: databaseUrl,
    LATCHKEY_ENDPOINTS: cluster.endpoints.join(),
    REPORT_SCHEDULE: '* * * * * *',
  };
  const process = project.start('node', ['dist/main.js'], env);
  const [, url = ''] = await process.printed(/listening on (\S+)\n/);
  return { process, url };
}

async function post({ url }: Replica, path: string, body: object = {}): Promise<{ status: number; id: number }> {
  const headers = { 'content-type': 'application/json', connection: 'close' };
  const response = await fetch(`${url}/orders${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
  return { status: response.status, ...((await response.json()) as { id: number }) };
}

async function configure(key: string, value: number, force = false): Promise<void> {
  await admin.config('orders').set(key, value, { force });
  for (const { process } of replicas) await process.printed(new RegExp(`"${key}":${value}}`));
}

async function leaderFirst(): Promise<readonly [Replica, Replica]> {
  const leader = await admin.election('shipping').leader<{ pid: number }>();
  return leader?.value?.pid === replicas[0].process.child.pid ? replicas : [replicas[1], replicas[0]];
}

const newOrder = async (replica: Replica): Promise<number> => (await post(replica, '', { total: 10 })).id;
const stored = async (id: number): Promise<unknown> =>
  (await queryOnce(databaseUrl, 'SELECT state, parcel FROM orders WHERE id = $1', [id]))[0];
const shippedBy = ({ process }: Replica, id: number): object => ({
  state: 'shipped',
  parcel: `${process.child.pid}-${id}`,
});
const reportsOf = ({ process }: Replica): readonly string[] => process.output.match(/report for \S+Z/g) ?? [];

describe('examples/nest-orders on two replicas and three nodes', () => {
  it('is healthy, follows a valid limit and ignores an invalid one', async () => {
    await expect.poll(async () => (await fetch(`${replicas[0].url}/health`)).status).toBe(200);
    await configure('maxTotal', 50);
    await configure('maxTotal', -1, true);
    for (const replica of replicas) {
      await replica.process.printed(/keeps its last good value/);
      expect(await post(replica, '', { total: 51 })).toMatchObject({
        status: 400,
        message: 'total must be from 1 to 50',
      });
    }
    await configure('maxTotal', 60);
  });

  it('stops a valid setting that makes its canary unhealthy', async () => {
    const config = admin.config('orders');
    const rollout = await config.rollout([{ key: 'partnerDelayMs', value: 5_000 }], { stages: [1, '100%'], bakeMs: 0 });
    await expect(rollout.done()).rejects.toMatchObject({ rollout: { stage: 1, abort: { cause: 'unhealthy' } } });
    expect(await config.get('partnerDelayMs')).toBeNull();
  });

  it('accepts one of six concurrent payments', async () => {
    const id = await newOrder(replicas[0]);
    const responses = await Promise.all(
      [...replicas, ...replicas, ...replicas].map((replica) => post(replica, `/${id}/pay`)),
    );
    expect(responses.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([201, 409, 409, 409, 409, 409]);
    await expect.poll(() => stored(id)).toMatchObject({ state: 'shipped' });
  });

  it('accepts one payment of each order while the Raft leader is killed', async () => {
    const ids = await Promise.all(Array.from({ length: 4 }, () => newOrder(replicas[0])));
    const leader = await cluster.leader();
    const payments = ids.map((id) =>
      Promise.all([...replicas, ...replicas].map((replica) => post(replica, `/${id}/pay`))),
    );
    await expect
      .poll(async () => (await admin.listLocks('orders/')).locks.length, { ...PATIENCE, interval: 10 })
      .toBeGreaterThan(0);
    await cluster.kill(leader);
    for (const responses of await Promise.all(payments))
      expect(responses.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([201, 409, 409, 409]);
    cluster.startNode(leader);
    await expect.poll(async () => (await fetch(`${cluster.url(leader)}/readyz`)).status).toBe(200);
    for (const id of ids) await expect.poll(() => stored(id)).toMatchObject({ state: 'shipped' });
  });

  it('refuses the stale writes of a replica that froze as lock holder and leader', async () => {
    await configure('partnerDelayMs', SLOW_PARTNER_MS);
    const [frozen, other] = await leaderFirst();
    const [shipped, cancelled] = [await newOrder(other), await newOrder(other)];
    await queryOnce(databaseUrl, "UPDATE orders SET state = 'paid' WHERE id = $1", [shipped]);
    const payment = post(frozen, `/${cancelled}/pay`);
    await frozen.process.printed(new RegExp(`authorizing order ${cancelled}`));
    await frozen.process.printed(new RegExp(`parcel for order ${shipped}`));
    frozen.process.child.kill('SIGSTOP');

    await admin.config('orders').set('partnerDelayMs', 0, { force: true });
    expect(await post(other, `/${cancelled}/cancel`)).toMatchObject({ status: 201 });
    await expect.poll(() => stored(shipped)).toEqual(shippedBy(other, shipped));
    frozen.process.child.kill('SIGCONT');

    expect(await payment).toMatchObject({ status: 409, code: 'STALE_FENCING_TOKEN' });
    await frozen.process.printed(/shipPaidOrders failed: StaleFencingTokenError/);
    expect(await stored(cancelled)).toEqual({ state: 'cancelled', parcel: null });
    expect(await stored(shipped)).toEqual(shippedBy(other, shipped));
  });

  it('goes on after the leading replica and the Raft leader are killed, and has started no job twice', async () => {
    const [killed, survivor] = await leaderFirst();
    await Promise.all([cluster.kill(await cluster.leader()), killed.process.stop('SIGKILL')]);
    const reportsBefore = reportsOf(survivor).length;
    const id = await newOrder(survivor);
    expect(await post(survivor, `/${id}/pay`)).toMatchObject({ status: 201 });
    await expect.poll(() => stored(id)).toEqual(shippedBy(survivor, id));
    await expect.poll(() => reportsOf(survivor).length).toBeGreaterThan(reportsBefore + 1);

    await survivor.process.stop();
    expect(await admin.election('shipping').leader()).toBeNull();
    const starts = replicas.flatMap(reportsOf);
    expect(starts).toEqual([...new Set(starts)]);
  });
});
