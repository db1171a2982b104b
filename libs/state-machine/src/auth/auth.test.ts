import { describe, expect, it } from 'vitest';
import { AttachedKeys, NewClusterRows } from '../checkpoint/new-cluster-rows.js';
import { raiseRevisions } from '../checkpoint/raise-revisions.js';
import { key } from '../ids.js';
import { PLAIN_TERMS } from '../locks/command-types.js';
import { decodeMeta } from '../rows/section-rows.js';
import type { StateMachine } from '../state-machine.js';
import {
  bytes,
  compact,
  del,
  delPrefix,
  enter,
  evict,
  grant,
  lease,
  leave,
  put,
  revoke,
  txn,
} from '../test-support/commands.js';
import { timedEnter } from '../test-support/lock-commands.js';
import { restored, RowStore, rowsOf } from '../test-support/row-store.js';
import { Cluster, grantsOn, issue, KEYED, revokeToken, role, session } from '../test-support/secured-machine.js';
import { MAX_AUDIT_ENTRIES } from './audit-log.js';
import { MAX_CREDENTIALS } from './command-types.js';

describe('authorization in log order', () => {
  it('refuses an entry without a credential after enabling, but lets leases expire', () => {
    const cluster = new Cluster();
    cluster.run(grant(1), enter('a', 1));
    cluster.enable();
    for (const command of [put('a', 'x'), leave('a', 1), revoke(1), compact(1), issue('admin')])
      expect(cluster.do(command)).toMatchObject({ code: 'UNAUTHENTICATED' });
    expect(cluster.do({ type: 'leaseExpire', leaseId: lease(1), lessorTerm: 1 }).type).toBe('leaseEnded');
  });

  it('refuses after a narrowed role or a revocation, also at a full quota', () => {
    const cluster = new Cluster().enable();
    cluster.run({ type: 'clusterUpdate', version: 5, quotaBytes: 1 });
    cluster.as('a', put('a', 'x'));
    expect(cluster.as('a', put('a2', 'x'))).toBe('QUOTA_EXCEEDED');
    cluster.as('admin', role('revoke', 'a', grantsOn('a').slice(0, 1)));
    expect(cluster.as('a', del('a'))).toBe('PERMISSION_DENIED');
    cluster.as('admin', revokeToken('a'));
    expect(cluster.as('a', del('a'))).toBe('UNAUTHENTICATED');
    expect(cluster.as('admin', issue('c', { roles: [] }))).toBe('ok');
  });

  it('expires a token by the time of the entry, which advances by 1 ms here', () => {
    const cluster = new Cluster().enable();
    cluster.as('admin', issue('short', { roles: ['a'], ttlMs: 2 }));
    expect([cluster.as('short', put('a', 'x')), cluster.as('short', put('a', 'x'))]).toEqual(['ok', 'UNAUTHENTICATED']);
  });

  it('keeps a session to its identity, and a cached previous value to those who may read it', () => {
    const cluster = new Cluster().enable();
    const swap = put('a', 'new', { wantPrevious: true });
    for (const command of [grant(1), put('a', 'old')]) cluster.as('a', command);
    cluster.as('a', swap, session(1));
    expect(cluster.as('b', put('b', 'x'), session(2, 1))).toBe('PERMISSION_DENIED');
    expect(cluster.as('a', swap, session(1))).toBe('ok');
    cluster.as('admin', issue('weak', { identity: 'a', roles: ['b'] }));
    expect(cluster.as('weak', put('b', 'x'), session(1))).toBe('PERMISSION_DENIED');
  });

  it('keeps idempotency keys apart by identity, and recognises a retry across enabling and rotation', () => {
    const cluster = new Cluster();
    cluster.apply(KEYED, [put('a/early', 'x')]);
    cluster.enable().as('admin', issue('rotated', { identity: 'a', roles: ['a'] }));
    for (const [token, name] of [
      ['a', 'a/early'],
      ['a', 'a'],
      ['b', 'b'],
      ['rotated', 'a'],
    ] as const) {
      expect(cluster.as(token, put(name, 'x'), KEYED)).toBe('ok');
      expect(cluster.state.get(key(name))?.version).toBe(1);
    }
    expect(cluster.as('b', put('a/early', 'x'), KEYED)).toBe('PERMISSION_DENIED');
  });

  it('gives an older lease to the first identity that may write all its keys', () => {
    const cluster = new Cluster();
    cluster.run(grant(1), enter('a', 1));
    expect(cluster.enable().as('b', revoke(1))).toBe('PERMISSION_DENIED');
    expect(cluster.as('a', leave('a', 1))).toBe('ok');
    expect(cluster.as('b', revoke(1))).toBe('PERMISSION_DENIED');
    expect(cluster.state.auth.leaseCountOf('a')).toBe(1);
    cluster.as('admin', revoke(1));
    expect(cluster.state.auth.leaseCountOf('a')).toBe(0);
  });

  it('does not let a client revoke the lease of a lock delay', () => {
    const cluster = new Cluster().enable();
    cluster.as('a', grant(1));
    cluster.as('a', {
      type: 'lockEnter',
      names: ['a'],
      leaseId: lease(1),
      caller: '0',
      terms: { ...PLAIN_TERMS, delayMs: 1_000 },
      chain: [],
      wait: true,
      value: bytes(''),
    });
    cluster.run({ type: 'leaseExpire', leaseId: lease(1), lessorTerm: 1 });
    expect([...cluster.state.leases()].map(({ leaseId }) => cluster.as('a', { type: 'leaseRevoke', leaseId }))).toEqual(
      ['PERMISSION_DENIED'],
    );
  });
});

describe('changes of tokens and roles', () => {
  it('keeps one administrator that does not expire, unless forced', () => {
    const cluster = new Cluster().enable();
    cluster.as('admin', issue('brief', { roles: ['admin'], ttlMs: 1_000 }));
    expect(cluster.as('admin', revokeToken('admin'))).toBe('LAST_ADMIN');
    cluster.as('admin', role('grant', 'a', [{ permission: 'admin', resource: 'key', name: '' }]));
    expect(cluster.as('admin', revokeToken('admin'))).toBe('ok');
    for (const command of [role('delete', 'a'), role('set', 'a'), revokeToken('a'), issue('a', { roles: [] })])
      expect(cluster.as('a', command)).toBe('LAST_ADMIN');
    expect(cluster.as('a', revokeToken('a', true))).toBe('ok');
  });

  it('does not give a recreated role to the holders of the deleted one', () => {
    const cluster = new Cluster().enable();
    for (const command of [role('delete', 'a'), role('create', 'a', grantsOn('a'))]) cluster.as('admin', command);
    expect(cluster.as('a', put('a', 'x'))).toBe('PERMISSION_DENIED');
  });

  it('drops expired tokens when the table is full, and always has room for recovery', () => {
    const cluster = new Cluster();
    cluster.run(
      ...Array.from({ length: MAX_CREDENTIALS }, (_, index) =>
        issue(`${index}`, { roles: [], ttlMs: Number(index === 0) }),
      ),
    );
    expect(['x', 'y'].map((name) => cluster.as('', issue(name, { roles: [] })))).toEqual(['ok', 'AUTH_FULL']);
    expect(cluster.as('', issue('admin', { reason: 'recover' }))).toBe('ok');
  });
});

describe('the audit log', () => {
  it('records raw writes to settings and locks, but no ordinary locking', () => {
    const cluster = new Cluster().enable();
    const locks = [1, 2, 3, 4].map((number) => enter(`a/${number}`, 1));
    for (const command of [
      grant(1),
      ...locks,
      leave('a/4', 1),
      put('a', 'x'),
      txn([], [put('config/a/x', '1'), put('config/a/y', '2')]),
    ])
      expect(cluster.as('a', command)).toBe('ok');
    for (const command of [
      evict('a/1'),
      delPrefix('locks/a/2/'),
      revoke(1),
      put('locks/b/raw', ''),
      delPrefix('config/'),
    ])
      cluster.as('admin', command);
    const lines = cluster.state.auth.audit
      .entries()
      .map(({ identity, action, target, detail }) => `${identity} ${action} ${target}: ${detail}`);
    expect(lines.reverse().slice(4)).toEqual([
      '(anonymous) auth.enable admin: identity admin, role admin',
      'a config.change a: set x, set y',
      ...[1, 2, 3].map((number) => `admin lock.force a/${number}: ${lease(1)}`),
      'admin lock.write b: raw',
      'admin config.change a: delete x, delete y',
    ]);
    expect(cluster.state.configHistory.versions(key('config/a/x')).map(({ author }) => author)).toEqual(['a', 'admin']);
  });

  it('is bounded, and changes of settings do not displace those of tokens', () => {
    const cluster = new Cluster().enable();
    const store = new RowStore();
    for (const count of [10, MAX_AUDIT_ENTRIES]) {
      cluster.apply(
        { type: 'none', credential: 't:a' },
        Array.from({ length: count }, () => put('config/a/x', '1')),
      );
      store.save(cluster.state.takeChanges());
    }
    const ids = restored(store.rows, cluster.position)
      .auth.audit.entries()
      .map(({ id }) => id);
    expect(ids).toHaveLength(MAX_AUDIT_ENTRIES + 5);
    expect(ids.slice(-6)).toEqual([16, 5, 4, 3, 2, 1]);
  });
});

describe('rows', () => {
  const contents = ({ auth }: StateMachine): unknown[] => [
    auth.isEnabled,
    auth.isSpent('t:lost'),
    auth.credentials.all,
    auth.roles.all,
    auth.audit.entries(),
  ];
  function usedCluster(): Cluster {
    const cluster = new Cluster().enable();
    cluster.as('a', grant(1), KEYED);
    cluster.as('admin', issue('lost', { reason: 'recover', roles: ['admin'] }));
    return cluster;
  }

  it('restore a checkpoint that then behaves like the original', () => {
    const [cluster, copy] = [usedCluster(), new Cluster()];
    const store = new RowStore().save(cluster.state.takeChanges());
    cluster.as('admin', revokeToken('lost'));
    store.save(cluster.state.takeChanges()).restoreInto(copy.state, cluster.position);
    for (const each of [cluster, copy]) {
      expect([each.as('b', revoke(1)), each.as('a', grant(1), KEYED), each.as('a', put('config/a/x', '1'))]).toEqual([
        'PERMISSION_DENIED',
        'ok',
        'ok',
      ]);
      expect(each.state.auth.leaseCountOf('a')).toBe(1);
    }
    expect(contents(copy.state)).toEqual(contents(cluster.state));
    expect(copy.state.stateHash).toBe(cluster.state.stateHash);
  });

  it('keep the owner of a timed hold that a copy keeps', () => {
    const [cluster, attached] = [new Cluster().enable(), new AttachedKeys()];
    for (const command of [grant(1), timedEnter('a', 1, 11)]) cluster.as('a', command);
    const rows = rowsOf(cluster.state);
    attached.note(rows);
    const meta = raiseRevisions(decodeMeta(rows[0] ?? expect.fail('no rows'))) ?? expect.fail('no room');
    const { auth } = restored(new NewClusterRows(meta, attached, { keepsTimedHolds: true }).take(rows), meta.position);
    expect([auth.leaseOwner(lease(11)), auth.leaseCountOf('a')]).toEqual(['a', 1]);
  });

  it('restore a backup with everything but the leases', () => {
    const cluster = usedCluster();
    const rows = rowsOf(cluster.state);
    const [metaRow = expect.fail('no rows')] = rows;
    const copy = restored(new NewClusterRows(decodeMeta(metaRow), new AttachedKeys()).take(rows), cluster.position);
    expect(contents(copy)).toEqual(contents(cluster.state));
    expect(copy.auth.leaseCountOf('a')).toBe(0);
  });
});
