import { describe, expect, it, vi } from 'vitest';
import type { Command } from '../commands.js';
import { del, enter, evict, grant, lease, put, readPrefix, revoke, txn } from '../test-support/commands.js';
import { Cluster, grantsOn, issue, revokeToken, role, session } from '../test-support/secured-machine.js';
import { AuthState } from './auth-state.js';
import { MAX_GRANTS_PER_ROLE, MAX_ROLES, type StoredGrant } from './command-types.js';

const ADMIN: StoredGrant = { permission: 'admin', resource: 'key', name: '' };
const EVICTS: StoredGrant = { permission: 'write', resource: 'lock', name: 'b' };
const reads = (count: number): StoredGrant[] =>
  Array.from({ length: count }, (_, at) => ({ permission: 'read', resource: 'key', name: `${at}` }));

/** Runs each step, and compares its outcome with the expected one. */
function expectSteps(cluster: Cluster, steps: readonly (readonly [string, Command, string])[]): void {
  expect(steps.map(([token, command]) => cluster.as(token, command))).toEqual(steps.map((step) => step[2]));
}

describe('a change of access', () => {
  it("is an administrator's, and counts from the next entry", () => {
    expectSteps(new Cluster().enable(), [
      ['a', role('grant', 'a', grantsOn('b')), 'PERMISSION_DENIED'],
      ['a', { type: 'leaseExpire', leaseId: lease(1), lessorTerm: 1 }, 'PERMISSION_DENIED'],
      ['admin', role('grant', 'a', grantsOn('b')), 'ok'],
      ['a', put('b', 'x'), 'ok'],
      ['a', put('a', 'x'), 'ok'],
      ['admin', role('set', 'a', grantsOn('b')), 'ok'],
      ['a', put('a', 'x'), 'PERMISSION_DENIED'],
      ['admin', role('revoke', 'a', [...grantsOn('b'), ADMIN]), 'AUTH_NOT_FOUND'],
      ['a', put('b', 'x'), 'ok'],
      ['admin', issue('both', { roles: ['a', 'b'] }), 'ok'],
      ['admin', role('delete', 'a'), 'ok'],
      ['a', put('b', 'x'), 'PERMISSION_DENIED'],
      ['both', put('b', 'x'), 'ok'],
      ['admin', role('grant', 'a'), 'AUTH_NOT_FOUND'],
      ['admin', issue('c', { roles: ['b', 'a'] }), 'AUTH_NOT_FOUND'],
      ['admin', role('set', 'a', grantsOn('a')), 'ok'],
      ['both', put('a', 'x'), 'PERMISSION_DENIED'],
      ['admin', role('create', 'b'), 'AUTH_EXISTS'],
      ['admin', role('set', 'admin'), 'AUTH_EXISTS'],
      ['admin', revokeToken('c'), 'AUTH_NOT_FOUND'],
      ['admin', issue('c', { roles: [], ttlMs: Number.MAX_SAFE_INTEGER }), 'MALFORMED'],
    ]);
  });

  it.each(['bootstrap', 'recover'] as const)('is not undone by the %s token of a restarted node', (reason) => {
    const [cluster, token] = [new Cluster(), issue('admin', { reason })];
    cluster.run(token, ...(reason === 'recover' ? [issue('first', { reason: 'enable', roles: [] })] : []));
    expectSteps(cluster, [
      ['admin', issue('next', { roles: ['admin'] }), 'ok'],
      ['next', revokeToken('admin'), 'ok'],
      ['next', token, 'AUTH_EXISTS'],
      ['next', issue('admin', { reason: 'recover' }), 'AUTH_EXISTS'],
      ['next', issue('other', { reason: 'enable', roles: [] }), 'AUTH_EXISTS'],
      ['admin', put('a', 'x'), 'UNAUTHENTICATED'],
      ['next', issue('next', { roles: ['admin'] }), 'ok'],
    ]);
  });

  it('keeps an administrator whose token is valid, unless it is forced or authentication is off', () => {
    const cluster = new Cluster();
    cluster.run(role('create', 'ops', [...reads(1), ADMIN]), role('create', 'readers', reads(1)), issue('readers'));
    expectSteps(cluster, [
      ['', issue('admin'), 'ok'],
      ['', revokeToken('admin'), 'ok'],
      ['', issue('ops', { reason: 'enable', roles: ['readers', 'ops'], ttlMs: 1_000 }), 'ok'],
      ['ops', issue('expired', { roles: ['admin'], ttlMs: 1 }), 'ok'],
      ['ops', revokeToken('ops'), 'LAST_ADMIN'],
      ['ops', role('revoke', 'ops', [ADMIN]), 'LAST_ADMIN'],
      ['ops', role('revoke', 'ops', reads(1)), 'ok'],
      ['ops', role('set', 'readers'), 'ok'],
      ['ops', issue('ops', { roles: [], force: true }), 'ok'],
      ['ops', put('a', 'x'), 'PERMISSION_DENIED'],
    ]);
  });

  it('stays within the limits on roles and grants', () => {
    const cluster = new Cluster();
    cluster.run(...Array.from({ length: MAX_ROLES - 1 }, (_, at) => role('create', `${at}`)));
    expectSteps(cluster, [
      ['', role('create', 'last'), 'ok'],
      ['', role('create', 'further'), 'AUTH_FULL'],
      ['', role('set', 'last', reads(MAX_GRANTS_PER_ROLE)), 'ok'],
      ['', role('grant', 'last', [ADMIN]), 'AUTH_FULL'],
    ]);
  });

  it('is in the audit log, without the hash of a token', () => {
    const cluster = new Cluster().enable();
    const [token, certificate] = [`t:${'f'.repeat(64)}`, 'c:CN=api'];
    for (const credential of [token, certificate]) {
      cluster.as('admin', issue('a', { credential, node: credential === token ? 'n1' : '' }));
      cluster.as('admin', { type: 'authRevoke', credential, force: false });
    }
    cluster.as('admin', role('grant', 'a', [ADMIN, ...reads(1)]));
    const notes = [...cluster.state.auth.audit.entries()].map(
      ({ action, target, detail }) => `${action} ${target}: ${detail}`,
    );
    expect(notes).toEqual(
      expect.arrayContaining([
        'auth.enable admin: identity admin, role admin',
        `token.create ${'f'.repeat(16)}: identity a, role a, node n1`,
        `token.revoke ${'f'.repeat(16)}: identity a`,
        'certificate.map CN=api: identity a, role a',
        'certificate.unmap CN=api: identity a',
        'role.grant a: admin, read key 0',
      ]),
    );
  });
});

describe('a lease from before authentication', () => {
  it('goes only to an identity that may write all its keys, and never to an administrator', () => {
    const cluster = new Cluster();
    cluster.run(grant(1), grant(2), put('a', 'x', { leaseId: lease(1) }), put('b', 'x', { leaseId: lease(1) }));
    cluster.run(put('a2', 'x', { leaseId: lease(2) }));
    expectSteps(cluster.enable(), [
      ['a', revoke(1), 'PERMISSION_DENIED'],
      ['admin', put('a3', 'x', { leaseId: lease(2) }), 'ok'],
      ['a', put('b', 'x', { leaseId: lease(2) }), 'PERMISSION_DENIED'],
      ['a', put('a4', 'x', { leaseId: lease(3) }), 'LEASE_NOT_FOUND'],
    ]);
    const owners = (): unknown[] => [1, 2, 3].map((each) => cluster.state.auth.leaseOwner(lease(each)));
    expect(owners()).toEqual([undefined, undefined, undefined]);
    expect(cluster.as('a', put('a4', 'x', { leaseId: lease(2) }))).toBe('ok');
    expect(cluster.as('admin', put('a5', 'x'), { ...session(1), leaseId: lease(2) } as never)).toBe('ok');
    expect([...owners(), cluster.state.auth.leaseCountOf('a')]).toEqual([undefined, 'a', undefined, 1]);
  });
});

it.each<[string, Command, string]>([
  ['a deletion', del('a', { wantPrevious: true }), 'PERMISSION_DENIED'],
  ['a transaction', txn([], [put('a2', 'x'), put('a', 'x', { wantPrevious: true })]), 'PERMISSION_DENIED'],
  ['a read', txn([], [readPrefix('a')]), 'PERMISSION_DENIED'],
  ['a busy lock', enter('a', 1, { wait: false }), 'PERMISSION_DENIED'],
  ['a plain write', put('a', 'x'), 'ok'],
  ['a grant', grant(3), 'ok'],
  ['a free lock', enter('b', 1), 'ok'],
  ['the eviction of nobody', evict('b'), 'ok'],
])('repeats the outcome of %s only to those who may read all its records', (_name, command, expected) => {
  const cluster = new Cluster();
  cluster.run(role('create', 'wide', [...grantsOn('a'), ...grantsOn('b'), EVICTS]), issue('wide', { identity: 'a' }));
  cluster.enable().as('admin', issue('weak', { identity: 'a', roles: ['b'] }));
  for (const each of [grant(1), grant(2), enter('a', 2), put('a', 'x'), put('b', 'x')]) cluster.as('wide', each);
  expect(cluster.as('wide', command, session(1))).toBe('ok');
  expect(cluster.as('weak', put('b', 'x'), session(1))).toBe(expected);
});

it('repeats any outcome while authentication is off', () => {
  const cluster = new Cluster();
  cluster.run(grant(1), put('a', 'x'));
  expect([1, 2].map(() => cluster.as('a', del('a', { wantPrevious: true }), session(1)))).toEqual(['ok', 'ok']);
});

describe('the state of access', () => {
  it('keeps nothing for an identity without leases, or for a lease without an owner', () => {
    const auth = new AuthState();
    auth.ownLease(lease(1), 'a');
    const set = vi.spyOn(Map.prototype, 'set');
    for (const each of [1, 2]) auth.endLease(lease(each));
    const kept = set.mock.calls.filter(([, value]) => typeof value === 'number');
    set.mockRestore();
    expect(kept).toEqual([]);
  });

  it('lists the valid credentials of an identity', () => {
    const cluster = new Cluster().enable();
    const listed = (identity: string, atMs: number): string[] =>
      [...cluster.state.auth.actorsOf(identity, atMs)].map(({ credential }) => credential);
    expect([listed('a', 0), listed('nobody', 0)]).toEqual([['t:a'], []]);
    const { changeCount } = cluster.state.auth;
    cluster.as('admin', issue('brief', { identity: 'a', roles: [], ttlMs: 1 }));
    expect([listed('a', 0), listed('a', Infinity)]).toEqual([['t:a', 't:brief'], ['t:a']]);
    expect(cluster.state.auth.changeCount).toBeGreaterThan(changeCount);
  });

  it('shows the owners of leases as they were before an unfinished entry', () => {
    const auth = new AuthState();
    const shown = (): unknown[] => [
      ...[1, 2, 3].map((each) => auth.reader.leaseOwner(lease(each))),
      ...['a', 'b', 'c'].map(auth.reader.leaseCountOf),
    ];
    auth.ownLease(lease(1), 'a');
    auth.ownLease(lease(3), 'c');
    auth.freeze();
    auth.endLease(lease(1));
    auth.endLease(lease(4));
    for (const each of [1, 2]) auth.ownLease(lease(each), 'b');
    expect(shown()).toEqual(['a', undefined, 'c', 1, 0, 1]);
    auth.thaw();
    expect(shown()).toEqual(['b', 'b', 'c', 0, 2, 1]);
  });

  it('forgets the owner of a lease that has ended', () => {
    const auth = new AuthState();
    auth.ownLease(lease(1), 'a');
    auth.endLease(lease(1));
    expect([auth.leaseOwner(lease(1)), auth.leaseCountOf('a')]).toEqual([undefined, 0]);
  });

  it('shows the audit entries of an entry only once that is finished', () => {
    const { id: _id, ...entry } = new Cluster().enable().state.auth.audit.entries()[0] ?? expect.fail('no entry');
    const auth = new AuthState();
    auth.freeze();
    auth.audit.add('administration', entry);
    expect(auth.reader.audit.entries()).toHaveLength(0);
    auth.thaw();
    expect(auth.reader.audit.entries()).toHaveLength(1);
  });

  it('lets the cluster itself do anything', () => {
    const { auth } = new Cluster().enable().state;
    expect([auth.actor('(cluster)', Infinity)?.permissions.isAdmin, auth.grantsOf('a'), auth.isSpent('t:a')]).toEqual([
      true,
      grantsOn('a'),
      false,
    ]);
  });
});
