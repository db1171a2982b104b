import { describe, expect, it } from 'vitest';
import { AttachedKeys, NewClusterRows } from '../checkpoint/new-cluster-rows.js';
import { decodeMeta } from '../rows/section-rows.js';
import type { StateMachine } from '../state-machine.js';
import { put } from '../test-support/commands.js';
import { restored, rowsOf } from '../test-support/row-store.js';
import { Cluster, issue, login, revokeToken, role } from '../test-support/secured-machine.js';
import {
  FEW_LOGINS,
  MAX_ISSUER_KEYS_BYTES,
  MAX_LOGINS,
  MAX_LOGINS_PER_IDENTITY,
  MAX_LOGINS_PER_RULE,
  RESERVED_LOGINS,
} from './command-types.js';

const EXTEND = { isExtension: true };

function fill(cluster: Cluster, identity: string, ttlMs: number, length = MAX_LOGINS_PER_IDENTITY): void {
  const logins = Array.from({ length }, (_, index) => login(identity + index, { identity, ttlMs }));
  cluster.apply({ type: 'none', credential: 't:admin' }, logins);
}

describe('a login', () => {
  it('needs an administrator, a free identity and existing roles', () => {
    const cluster = new Cluster().enable();
    cluster.as('admin', issue('taken', { identity: 'ci:taken', roles: [] }));
    expect(cluster.as('a', login('x'))).toBe('PERMISSION_DENIED');
    const attempts = [
      login('x', { identity: 'ci:taken' }),
      login('admin'),
      login('x', { roles: ['none'] }),
      login('x'),
    ];
    expect(attempts.map((each) => cluster.as('admin', each))).toEqual([
      'AUTH_EXISTS',
      'AUTH_EXISTS',
      'AUTH_NOT_FOUND',
      'ok',
    ]);
    expect([cluster.as('x', put('a', '1')), cluster.as('x', put('b', '1'))]).toEqual(['ok', 'PERMISSION_DENIED']);
  });

  it('is extended after its expiry, but not by another identity or after a revocation', () => {
    const cluster = new Cluster().enable();
    cluster.as('admin', login('x', { ttlMs: 1 }));
    expect(cluster.as('x', put('a', '1'))).toBe('UNAUTHENTICATED');
    expect(cluster.as('admin', login('x', { ...EXTEND, identity: 'ci:other' }))).toBe('AUTH_NOT_FOUND');
    cluster.as('admin', login('x', EXTEND));
    expect(cluster.as('x', put('a', '1'))).toBe('ok');
    cluster.as('admin', revokeToken('x'));
    expect([cluster.as('admin', login('x', EXTEND)), cluster.as('x', put('a', '1'))]).toEqual([
      'AUTH_NOT_FOUND',
      'UNAUTHENTICATED',
    ]);
  });

  it('counts among the credentials of its identity only until it expires', () => {
    const cluster = new Cluster().enable();
    cluster.as('admin', login('x'));
    expect([0, Infinity].map((atMs) => [...cluster.state.auth.actorsOf('ci:job', atMs)].length)).toEqual([1, 0]);
  });

  it('sets the issuer of all identities of its rule, and of no others', () => {
    const cluster = new Cluster().enable();
    cluster.as('admin', login('x', { issuer: 'former' }));
    cluster.as('admin', login('y', { identity: 'ci:other', issuer: 'present' }));
    expect(['ci:job', 'pods:job'].map(cluster.state.auth.issuerOf)).toEqual(['present', undefined]);
  });

  it('loses a deleted role at once', () => {
    const cluster = new Cluster().enable();
    for (const command of [login('x'), role('delete', 'a'), login('x', EXTEND)])
      expect(cluster.as('admin', command)).toBe('ok');
    expect(cluster.state.auth.stored('t:x')?.roles).toEqual([]);
  });

  it('makes nodes recheck their clients only if it takes something away, and is audited only with new roles', () => {
    const cluster = new Cluster().enable();
    const { auth } = cluster.state;
    const before = auth.changeCount;
    const changes = [{}, EXTEND, { ...EXTEND, roles: ['b'] }, { ...EXTEND, roles: ['b'], ttlMs: 5 }].map((terms) => {
      cluster.as('admin', login('x', terms));
      return auth.changeCount - before;
    });
    expect(changes).toEqual([0, 0, 1, 2]);
    expect(auth.audit.entries().filter(({ action }) => action === 'login')).toMatchObject([
      { identity: 'ci:job', detail: 'role b' },
      { identity: 'ci:job', detail: 'role a' },
    ]);
  });

  it('is limited per identity, per rule and in all, and takes no room from administrators', () => {
    const cluster = new Cluster().enable();
    const attempt = (identity: string): string => cluster.as('admin', login(`new ${identity}`, { identity }));
    fill(cluster, 'ci:a', 1_000);
    expect(attempt('ci:a')).toBe('AUTH_FULL');
    const { logins } = cluster.state.auth;
    const addModest = (rule: string, length: number): void => {
      const identityAt = (index: number): string => `${rule}:${Math.floor(index / FEW_LOGINS)}`;
      const modest = Array.from({ length }, (_, index) => login(`${rule} ${index}`, { identity: identityAt(index) }));
      cluster.apply({ type: 'none', credential: 't:admin' }, modest);
    };
    for (const name of ['b', 'c']) fill(cluster, `ci:${name}`, 1_000);
    expect(['a', 'b', 'c'].map((name) => [...cluster.state.auth.actorsOf(`ci:${name}`, 0)].length)).toEqual([
      5_000, 2_500, 1_250,
    ]);
    for (let index = 0; index < 20; index += 1) fill(cluster, `ci:loop${index}-`, 1_000, 700);
    expect(MAX_LOGINS_PER_RULE - logins.all.size).toBeGreaterThan(RESERVED_LOGINS - 20 * FEW_LOGINS);
    expect(attempt('ci:modest')).toBe('ok');
    addModest('ci', RESERVED_LOGINS);
    expect([logins.all.size, attempt('ci:late'), attempt('pods:a')]).toEqual([MAX_LOGINS_PER_RULE, 'AUTH_FULL', 'ok']);
    for (let rule = 0; rule < 8; rule += 1) addModest(`r${rule}`, 5_000);
    expect([cluster.state.auth.logins.all.size, attempt('other:a')]).toEqual([MAX_LOGINS, 'AUTH_FULL']);
    expect(cluster.as('admin', issue('operator', { roles: [] }))).toBe('ok');
    expect(cluster.state.auth.audit.entries().at(-1)).toMatchObject({ id: 1, action: 'role.create' });
  });

  it('makes room when it has expired', () => {
    const cluster = new Cluster().enable();
    fill(cluster, 'ci:job', 1);
    expect(cluster.as('admin', login('x'))).toBe('ok');
    expect([...cluster.state.auth.logins.all.keys()]).toEqual(['t:x']);
  });

  it('survives a checkpoint and a backup, with its audit entry, its count and the newest keys of its issuer', () => {
    const contents = ({ auth }: StateMachine): unknown[] => [
      auth.logins.all.size,
      auth.stored('t:ci:job7'),
      auth.audit.entries(),
      auth.keysOf(auth.issuerOf('ci:job') ?? ''),
    ];
    const cluster = new Cluster().enable();
    const newest = { keys: 'k'.repeat(MAX_ISSUER_KEYS_BYTES), fetchedAtMs: 2 };
    for (const keySet of [newest, { keys: 'delayed', fetchedAtMs: 1 }])
      cluster.as('admin', { type: 'authIssuerKeys', issuer: 'issuer', ...keySet });
    fill(cluster, 'ci:job', 1_000);
    expect(cluster.state.auth.keysOf('issuer')).toEqual(newest);
    const rows = rowsOf(cluster.state);
    const backup = new NewClusterRows(decodeMeta(rows[0] ?? expect.fail('no rows')), new AttachedKeys()).take(rows);
    for (const each of [rows, backup]) {
      const copy = restored(each, cluster.position);
      expect(contents(copy)).toEqual(contents(cluster.state));
      expect([...copy.auth.actorsOf('ci:job', 0)]).toHaveLength(MAX_LOGINS_PER_IDENTITY);
    }
  });
});
