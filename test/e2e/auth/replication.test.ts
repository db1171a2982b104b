import type { ClientRequest, Grant } from '@latchkey/contracts';
import { ANONYMOUS, principalOf } from '@latchkey/node-service';
import { nodeId } from '@latchkey/raft';
import { key } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { ADMIN, ADMIN_TOKEN, ServiceCluster } from '../../support/service-cluster.js';

const APP: readonly Grant[] = [
  { permission: 'read', resource: 'key', name: 'app/' },
  { permission: 'write', resource: 'key', name: 'app/' },
  { permission: 'lock', resource: 'lock', name: 'app' },
];
const [OWN, OTHER] = ['0000000000000001', '0000000000000002'];
const PUT = { op: 'put', key: 'app/x', value: Uint8Array.of(1) } as const;
const GET = { op: 'get', key: 'app/x' } as const;
const STALE_GET = { ...GET, consistency: 'serializable' } as const;
const WATCH = { op: 'watch', range: { prefix: 'app/' }, fromRevision: 1 } as const;
const EVERY_PATH = [PUT, GET, STALE_GET, WATCH];
const each = (code: string): string[] => EVERY_PATH.map(() => code);
const grant = (id: string): ClientRequest => ({ op: 'leaseGrant', id, ttlMs: 600_000 });
const acquire = (lease: string, name = 'app'): ClientRequest & { op: 'acquire' } => ({
  op: 'acquire',
  space: 'locks',
  name,
  lease,
});
const failure = (code: string): object => ({ body: { code } });

describe('a follower that lags', () => {
  it('accepts a token that it has not seen yet, and never calls it unknown', async () => {
    const cluster = await new ServiceCluster().start();
    cluster.isolate('n3');
    const app = await cluster.issue('app', APP);
    expect(await cluster.codes('n3', app, ...EVERY_PATH)).toEqual(each('UNAVAILABLE'));
    cluster.network.heal();
    expect(await cluster.codes('n3', app, ...EVERY_PATH)).toEqual(each('ok'));
  });

  it.each(['entries', 'a snapshot'])('honours a revocation that reaches it in %s', async (way) => {
    const cluster = await new ServiceCluster().start();
    const app = await cluster.issue('app', APP);
    const { messages } = cluster.send('n3', app, WATCH);
    let snapshots = 0;
    cluster.at('n3').node.state.onReplaced(() => (snapshots += 1));
    await cluster.clock.advance(500);
    cluster.isolate('n3');
    await cluster.at('n1').auth.revokeToken(ADMIN, app.id);
    // The leader keeps 32 MiB of its log.
    for (let left = way === 'entries' ? 1 : 70; left > 0; left -= 1)
      await cluster.codes('n1', ADMIN, PUT, { ...PUT, ifRevision: 1, value: new Uint8Array(512 * 1024) });
    await cluster.clock.advance(3_000);
    await cluster.settle(cluster.at('n1').node.replica.checkpoint());
    await cluster.clock.advance(500);
    cluster.network.heal();
    expect(await cluster.codes('n3', app, GET, ...(way === 'entries' ? [PUT] : [GET]))).toEqual([
      'UNAUTHENTICATED',
      'UNAUTHENTICATED',
    ]);
    expect(messages.map(({ type }) => type)).toEqual(['created', 'ended']);
    expect(snapshots).toBe(way === 'entries' ? 0 : 1);
  });

  it('refuses what it took in before it learned that authentication is on', async () => {
    const cluster = await new ServiceCluster({}).start();
    const prepared = await cluster.issue('app', APP);
    cluster.isolate('n3');
    await cluster.at('n1').auth.enable(ANONYMOUS);
    cluster.network.heal();
    const { error } = cluster.send('n3', prepared, PUT);
    const requests = [
      PUT,
      GET,
      { op: 'configExport', namespace: 'app', format: 'json' },
      { op: 'leaseInfo', id: OWN },
    ] as const;
    expect(await cluster.codes('n3', ANONYMOUS, ...requests)).toEqual(each('UNAUTHENTICATED'));
    expect(await error).toBeNull();
  });

  it("does not renew or watch another identity's lease that it has not seen yet", async () => {
    const cluster = await new ServiceCluster().start();
    const app = await cluster.issue('app', APP);
    await cluster.codes('n3', app, GET);
    cluster.isolate('n3');
    await cluster.codes('n1', ADMIN, grant(OTHER));
    cluster.network.heal();
    expect(
      await cluster.codes('n3', app, { op: 'leaseKeepAlive', id: OTHER }, { op: 'watchEvictions', lease: OTHER }),
    ).toEqual(['PERMISSION_DENIED', 'PERMISSION_DENIED']);
  });
});

describe('a node that has not caught up', () => {
  it.each(['restart', 'wipe'] as const)('fails closed after a %s', async (event) => {
    const cluster = await new ServiceCluster({}).start();
    const admin = principalOf(await cluster.at('n1').auth.enable(ANONYMOUS));
    await cluster.clock.advance(500);
    cluster.isolate('n3');
    await cluster[event]('n3');
    await cluster.clock.advance(500);
    expect(await cluster.codes('n3', admin, ...EVERY_PATH)).toEqual(each('UNAVAILABLE'));
    expect(await cluster.codes('n3', ANONYMOUS, ...EVERY_PATH)).toEqual(each('UNAVAILABLE'));
    expect(await cluster.codes('n3', admin, { op: 'status' })).toEqual(['ok']);
  });

  it('does not refuse a valid token while it replays its log', async () => {
    const cluster = await new ServiceCluster({}).start();
    const admin = principalOf(await cluster.at('n1').auth.enable(ANONYMOUS));
    await cluster.restart('n3');
    const errors = [];
    while (!cluster.at('n3').node.isReady) {
      errors.push(cluster.send('n3', admin, PUT).error);
      await new Promise<void>((resolve) => cluster.clock.defer(resolve));
    }
    const codes = (await cluster.settle(Promise.all(errors))).map((error) => error?.code ?? 'ok');
    expect(new Set(codes.filter((code) => code !== 'UNAVAILABLE'))).toEqual(new Set(['ok']));
  });

  it('stores each write that it has held back and acknowledged', async () => {
    const cluster = await new ServiceCluster({}).start();
    await cluster.restart('n3');
    const errors = [];
    const keyAt = (index: number): string => `app/${String(index).padStart(6, '0')}`;
    while (!cluster.at('n3').node.isReady) {
      errors.push(cluster.send('n3', ANONYMOUS, { ...PUT, key: keyAt(errors.length) }).error);
      await new Promise<void>((resolve) => cluster.clock.defer(resolve));
    }
    const outcomes = await cluster.settle(Promise.all(errors));
    const acknowledged = outcomes.flatMap((error, index) => (error === null ? keyAt(index) : []));
    const { reader } = cluster.at('n3').node.state;
    expect(acknowledged.length).toBeGreaterThan(1);
    expect(acknowledged.filter((each) => reader.get(key(each))?.version !== 1)).toEqual([]);
  });
});

describe('requests that last', () => {
  it.each([
    ['revocation', 'UNAUTHENTICATED'],
    ['expiry', 'UNAUTHENTICATED'],
    ['narrowing', 'PERMISSION_DENIED'],
  ])('end within a second of %s', async (cause, code) => {
    const cluster = await new ServiceCluster().start();
    const { auth, node } = cluster.at('n1');
    const app = await cluster.issue('app', APP, 9_000);
    const expiresAtMs = cluster.clock.wallTimeMs() + 9_000;
    await cluster.codes('n1', ADMIN, grant(OTHER), acquire(OTHER));
    await cluster.codes('n2', app, grant(OWN));
    const watch = cluster.send('n2', app, WATCH);
    const evictions = cluster.send('n2', app, { op: 'watchEvictions', lease: OWN });
    const wait = cluster.send('n2', app, acquire(OWN));
    const unaffected = cluster.send('n2', ADMIN, WATCH);
    await cluster.clock.advance(200);
    expect(node.state.reader.queueLength('locks', 'app')).toBe(2);

    if (cause === 'revocation') await auth.revokeToken(ADMIN, app.id);
    else if (cause === 'narrowing') await auth.setRole(ADMIN, 'app', []);
    else await cluster.clock.advance(expiresAtMs - cluster.clock.wallTimeMs());
    await cluster.clock.advance(900);
    expect(watch.messages.at(-1)).toMatchObject({ type: 'ended', error: { code } });
    expect(evictions.messages).toMatchObject(cause === 'narrowing' ? [] : [{ error: { code } }]);
    expect(node.state.reader.queueLength('locks', 'app')).toBe(1);
    expect(await wait.error).toMatchObject({ code });
    expect(unaffected.messages.at(-1)?.type).not.toBe('ended');
  });

  it('keep a lock through enabling and rotation', async () => {
    const cluster = await new ServiceCluster({}).start();
    const { auth, node } = cluster.at('n1');
    const [first, second] = [await cluster.issue('app', APP), await cluster.issue('app', APP)];
    await cluster.codes('n1', ANONYMOUS, grant(OWN), acquire(OWN));
    const admin = principalOf(await auth.enable(ANONYMOUS));
    const renew = { op: 'leaseKeepAlive', id: OWN } as const;
    expect(await cluster.codes('n1', first, renew, acquire(OWN, 'app/2'))).toEqual(['ok', 'ok']);
    await auth.revokeToken(admin, first.id);
    expect(await cluster.codes('n1', first, renew)).toEqual(['UNAUTHENTICATED']);
    expect(await cluster.codes('n1', second, renew, { ...acquire(OWN), op: 'release' })).toEqual(['ok', 'ok']);
    expect(node.state.reader.queueNames('locks', '')).toEqual(['app/2']);
  });

  it('hide the locks of a deadlock that the caller may not read', async () => {
    const cluster = await new ServiceCluster().start();
    const app = await cluster.issue('app', APP);
    const third = '0000000000000003';
    const ring = [
      [ADMIN, OTHER, 'app/2', 'payroll'],
      [ADMIN, third, 'payroll', 'app/1'],
      [app, OWN, 'app/1', 'app/2'],
    ] as const;
    for (const [caller, lease, held] of ring) await cluster.codes('n1', caller, grant(lease), acquire(lease, held));
    const waits = ring.map(([caller, lease, held, wanted]) => {
      const holding = cluster
        .at('n1')
        .node.state.reader.queue('locks', held)
        .map(({ record }) => record.createRevision);
      return cluster.send('n1', caller, { ...acquire(lease, wanted), holding }).error;
    });
    const error = await Promise.race(waits);
    expect(error?.details).toEqual({ cycle: ['app/2', '(hidden)', 'app/1'] });
    expect(error?.message).not.toContain('payroll');
  });
});

describe("tokens in a node's settings", () => {
  it('close a new cluster from its first request', async () => {
    const cluster = new ServiceCluster();
    for (const id of ['n1', 'n2', 'n3']) await cluster.restart(id);
    const codes = new Set<string>();
    while (!codes.has('UNAUTHENTICATED')) {
      for (const code of await cluster.codes('n2', ANONYMOUS, ...EVERY_PATH, { op: 'status' })) codes.add(code);
      expect(codes).not.toContain('ok');
    }
    expect(await cluster.settle(cluster.at('n3').access.authenticate({ token: ADMIN_TOKEN }))).toEqual(ADMIN);
  });

  it('restore admin access once, on record, and stay revoked across restarts', async () => {
    const cluster = await new ServiceCluster().start();
    const { auth } = cluster.at('n1');
    const recoveryToken = 'the-recovery-token-of-this-cluster';
    const recovery = principalOf({ token: recoveryToken });
    await cluster.restart('n2', { recoveryToken });
    await cluster.clock.advance(2_000);
    const configured = await auth.listTokens(recovery);
    const admin = principalOf(await auth.createToken(recovery, { identity: 'ops', roles: ['admin'] }));
    for (const { id } of configured) await auth.revokeToken(admin, id);
    await cluster.restart('n2', { recoveryToken });
    await cluster.restart('n3', { recoveryToken: ADMIN_TOKEN });
    await cluster.clock.advance(2_000);
    for (const revoked of [ADMIN, recovery])
      expect(await cluster.codes('n2', revoked, PUT)).toEqual(['UNAUTHENTICATED']);
    expect((await auth.audit(admin, { action: 'auth' })).entries).toMatchObject([
      { action: 'auth.recover', identity: '(cluster)', detail: 'identity recovery, role admin, node n2' },
      { action: 'auth.bootstrap' },
    ]);
  });
});

describe('administration', () => {
  it('audits membership changes and their failures, and keeps compacting', async () => {
    const cluster = await new ServiceCluster({ bootstrapToken: ADMIN_TOKEN, historyRevisions: 2 }).start();
    const { administration, auth, node } = cluster.at('n2');
    await expect(administration.promoteMember(nodeId('n9'), ADMIN)).rejects.toThrow('n9');
    await cluster.settle(administration.removeMember(nodeId('n3'), ADMIN));
    await cluster.codes('n1', ADMIN, ...Array.from({ length: 10 }, () => PUT));
    await cluster.clock.advance(500);
    expect(node.state.reader.compactRevision).toBeGreaterThan(0);
    const { entries } = await auth.audit(ADMIN, { limit: 3 });
    expect(entries.map(({ action, target }) => `${action} ${target}`)).toEqual([
      'member.remove n3',
      'member.promote.failed n9',
      'member.promote n9',
    ]);
  });

  it('maps a certificate subject to roles', async () => {
    const cluster = await new ServiceCluster().start();
    const { auth, access } = cluster.at('n2');
    const certificateSubject = 'CN=Zürich';
    await auth.createRole(ADMIN, 'app', APP);
    await auth.mapCertificate(ADMIN, { subject: certificateSubject, roles: ['app'] });
    expect(await access.describe(await access.authenticate({ certificateSubject }))).toMatchObject({
      identity: certificateSubject,
      grants: APP,
    });
    await auth.unmapCertificate(ADMIN, certificateSubject);
    await expect(access.authenticate({ certificateSubject })).rejects.toMatchObject(failure('UNAUTHENTICATED'));
  });
});
