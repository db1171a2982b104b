import { leaseId as toLeaseId, prefixRange, type Command, type Need } from '@latchkey/state-machine';
import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { LocalLog, NO_LEADER, OUTCOME_UNKNOWN } from '../leases/lessor/test-support/local-log.js';
import { needsOfRequest } from '../requests/handlers.js';
import type { WireError } from '../wire/wire-error.js';
import { AccessChanges } from './access-changes.js';
import { AccessControl, type AccessParts } from './access-control.js';
import { ANONYMOUS, newToken, principalOf, withoutRetry, type Principal } from './principal.js';

const [ADMIN, APP] = [principalOf({ token: 'admin' }), principalOf({ token: 'app' })];
const GRANTS = [{ permission: 'read', resource: 'key', name: 'a' }] as const;
const reading = (prefix: string): Need => ({ permission: 'read', range: prefixRange(prefix) });
const watching = (key: string) => ({ op: 'watch', range: { key } }) as const;
const NOTE = { action: 'backup', target: 'n1' };
const LEASE = toLeaseId('0000000000000001');

function issue({ credential }: Principal, identity: string, ttlMs = 0): Command {
  const reason = credential === ADMIN.credential ? 'enable' : 'create';
  return { type: 'authIssue', reason, credential, identity, roles: [identity], ttlMs, node: '', force: false };
}

const ENABLE: Command[] = [
  { type: 'authRole', step: 'create', name: 'app', grants: GRANTS, force: false },
  issue(APP, 'app'),
  issue(ADMIN, 'admin'),
];
const revoke = ({ credential }: Principal): Command => ({ type: 'authRevoke', credential, force: true });
const codeOf = async (call: Promise<unknown> | null): Promise<unknown> =>
  call === null
    ? 'at once'
    : call.then(
        (body) => Object(body).code ?? 'ok',
        (error: WireError) => error.body?.code ?? error,
      );

/** A node whose next read barrier applies the commands in `lagging`. */
function setUp(applied = ENABLE, requiresAuth = false) {
  const [clock, log, lagging] = [new VirtualClock(), new LocalLog(), new Array<Command>()];
  const changes = new AccessChanges(log.machine, clock);
  const apply = (...commands: Command[]): void =>
    void (commands.length > 0 && log.apply(commands, { type: 'none', credential: '(cluster)' }));
  log.onApply(() => changes.check());
  apply(...applied);
  const node = { hasCaughtUp: true };
  const readBarrier = vi.fn(() => clock.settle().then(() => apply(...lagging.splice(0))));
  const tokens = { requiresAuth, install: vi.fn(async (): Promise<void> => undefined) };
  const parts: AccessParts = { reader: log.machine, node, readBarrier, proposer: log, tokens, changes, clock };
  return { access: new AccessControl(parts), parts, clock, log, lagging, apply, node, readBarrier, tokens, changes };
}

describe('a decision', () => {
  it('needs no leader to allow, or to refuse a caller without a credential', async () => {
    const { access, readBarrier } = setUp();
    expect(await access.authenticate({ token: 'app', certificateSubject: 'CN=other' })).toEqual(APP);
    const calls = [
      access.admit(APP, watching('a'), needsOfRequest),
      access.authorize(APP, [reading('a')]),
      access.authenticate({}),
      access.admit(ANONYMOUS, { op: 'status' }, needsOfRequest),
    ];
    expect(await Promise.all(calls.map(codeOf))).toEqual(['at once', 'ok', 'UNAUTHENTICATED', 'UNAUTHENTICATED']);
    expect(readBarrier).not.toHaveBeenCalled();
  });

  it('refuses only by the state after a read barrier', async () => {
    const { access, lagging } = setUp();
    expect(await codeOf(access.admit(APP, watching('b'), needsOfRequest))).toBe('PERMISSION_DENIED');
    expect(await codeOf(access.authorize(APP, [reading('a'), reading('b')]))).toBe('PERMISSION_DENIED');
    expect(await codeOf(access.authenticate({ certificateSubject: 'CN=new' }))).toBe('UNAUTHENTICATED');
    lagging.push(issue({ credential: 'c:CN=new' }, 'app'));
    expect(await codeOf(access.authenticate({ certificateSubject: 'CN=new' }))).toBe('ok');
  });

  it.each([
    ['a revocation', ENABLE, APP, [revoke(APP)]],
    ['authentication', [], ANONYMOUS, ENABLE],
  ])('waits at a node that has not caught up with %s, except for the status', async (_name, applied, caller, later) => {
    const { access, lagging, node } = setUp(applied);
    node.hasCaughtUp = false;
    lagging.push(...later);
    expect(access.admit(caller, { op: 'status' }, needsOfRequest)).toBeNull();
    expect(await codeOf(access.admit(caller, watching('a'), needsOfRequest))).toBe('UNAUTHENTICATED');
  });

  it('asks the leader for the owner of a lease that it does not know', async () => {
    const leaseId = LEASE;
    const needs: Need[] = [reading('a'), { permission: 'lease', leaseId }];
    const [secured, open] = [setUp(), setUp([])];
    secured.lagging.push({ type: 'leaseGrant', leaseId, ttlMs: 10_000 });
    expect(await codeOf(secured.access.authorize(APP, needs))).toBe('PERMISSION_DENIED');
    await Promise.all([secured.access.authorize(ADMIN, needs), open.access.authorize(APP, needs)]);
    expect([secured, open].map(({ readBarrier }) => readBarrier.mock.calls.length)).toEqual([1, 0]);
    expect(secured.access.leaseCountOf('(cluster)')).toBe(1);
  });

  it('fails without a leader', async () => {
    const { access, readBarrier } = setUp();
    readBarrier.mockRejectedValue(NO_LEADER);
    expect(await access.confirm(APP, [])).toMatchObject({
      code: 'UNAVAILABLE',
      message: expect.stringMatching(/^no leader/),
    });
  });

  it('installs no token while authentication is off', async () => {
    const { access, tokens } = setUp([]);
    expect([await access.confirm(APP, []), tokens.install.mock.calls]).toEqual([null, []]);
  });

  it('allows nothing before the bootstrap token is installed, and names no host', async () => {
    const { access, tokens, apply } = setUp([], true);
    expect([
      access.requestDenial(ANONYMOUS, watching('a'), needsOfRequest)?.code,
      access.guard(ANONYMOUS, []).may(reading('a')),
    ]).toEqual(['UNAVAILABLE', false]);
    tokens.install.mockRejectedValueOnce(OUTCOME_UNKNOWN);
    expect(await access.admit(ADMIN, watching('a'), needsOfRequest)).toMatchObject({
      code: 'UNAVAILABLE',
      message: expect.stringContaining('lost'),
    });
    tokens.install.mockImplementationOnce(() => Promise.resolve().then(() => apply(...ENABLE)));
    expect(await codeOf(access.admit(ADMIN, watching('a'), needsOfRequest))).toBe('ok');
  });

  it('of a guard follows the present rights', () => {
    const { access, apply } = setUp([]);
    const [narrow, wide] = [access.guard(APP, [reading('a')]), access.guard(APP, [reading('b')])];
    const decisions = (): unknown[] =>
      [narrow.denial(), narrow.denial([reading('b')]), wide.denial(), wide.denial([reading('a')])].map(
        (body) => body?.code,
      );
    expect([
      ...decisions().filter(Boolean),
      narrow.may(reading('b')),
      access.admit(APP, watching('b'), needsOfRequest),
    ]).toEqual([true, null]);
    apply(...ENABLE);
    expect(decisions()).toEqual([undefined, 'PERMISSION_DENIED', 'PERMISSION_DENIED', 'PERMISSION_DENIED']);
    expect([wide.may(reading('a')), wide.may(reading('b'))]).toEqual([true, false]);
    apply(revoke(APP));
    expect(new Set(decisions())).toEqual(new Set(['UNAUTHENTICATED']));
  });
});

describe('a caller', () => {
  it('gets a token of 32 random bytes', () => {
    const random = { bytes: (count: number) => Buffer.alloc(count, 0xff), uuid: () => '', integer: () => 0 };
    expect(newToken(random)).toBe(`lk_${'_'.repeat(42)}8`);
  });

  it('is described only by a valid credential, once authentication is on', async () => {
    const { access, apply, node, readBarrier } = setUp(ENABLE.slice(0, 2));
    expect([await access.describe(APP), access.identityOf(APP)]).toEqual([{ enabled: false }, null]);
    apply(...ENABLE.slice(2));
    expect(await access.describe(APP)).toMatchObject({ enabled: true, admin: false, roles: ['app'], grants: GRANTS });
    expect([await access.describe(ANONYMOUS), access.identityOf(APP)]).toEqual([{ enabled: true }, 'app']);
    expect(await codeOf(access.describe(principalOf({ token: 'wrong' })))).toBe('UNAUTHENTICATED');
    node.hasCaughtUp = false;
    readBarrier.mockRejectedValue(NO_LEADER);
    expect(await codeOf(access.describe(principalOf({ certificateSubject: 'CN=api' })))).toBe('UNAVAILABLE');
  });

  it('is named in its entries while authentication is off', () => {
    const { access } = setUp([]);
    const keyed = { type: 'idempotencyKey', idempotencyKey: 'k' } as const;
    const origins = [access.originOf(APP, keyed), access.originOf(ANONYMOUS)];
    expect(origins).toStrictEqual([{ ...keyed, ...APP }, { type: 'none' }]);
    expect(origins.map(withoutRetry)).toStrictEqual([{ type: 'none', ...APP }, { type: 'none' }]);
    expect(principalOf({ certificateSubject: 'x'.repeat(600) }).credential).toBe(`c:${'x'.repeat(512)}`);
  });
});

describe("an administrator's action", () => {
  function withAudit(applied = ENABLE) {
    const world = setUp(applied);
    const { access } = world;
    const work = vi.fn(async () => world.log.proposed.length);
    return { ...world, work, run: (caller = ADMIN, note = NOTE) => access.audited(caller, note, work) };
  }

  it('runs after its audit entry, and without one while authentication is off', async () => {
    const { run, log } = withAudit();
    expect([await run(ADMIN, { ...NOTE, target: 'x'.repeat(400) }), await withAudit([]).run(ANONYMOUS)]).toEqual([
      1, 0,
    ]);
    expect(log.proposed).toEqual([{ type: 'auditNote', action: 'backup', target: 'x'.repeat(300), detail: '' }]);
  });

  it('does not run unless the log has authorized it', async () => {
    const { run, work, log, apply } = withAudit();
    expect([await codeOf(run(APP)), log.proposed]).toEqual(['PERMISSION_DENIED', []]);
    log.failure = { error: OUTCOME_UNKNOWN, isApplied: true };
    expect(await codeOf(run())).toBe('UNAVAILABLE');
    log.failure = { error: NO_LEADER, isApplied: false };
    expect(await codeOf(run())).toBe('UNAVAILABLE');
    log.failure = null;
    const { propose } = log;
    log.propose = (...proposal) => Promise.resolve(apply(revoke(ADMIN))).then(() => propose(...proposal));
    expect([await codeOf(run()), work.mock.calls]).toEqual(['UNAUTHENTICATED', []]);
  });

  it.each([
    [NO_LEADER, 'backup.failed'],
    [OUTCOME_UNKNOWN, 'backup.unconfirmed'],
  ])('records %s', async (error, action) => {
    const { run, work, log } = withAudit();
    work.mockRejectedValue(error);
    await expect(run()).rejects.toBe(error);
    expect(log.proposed.slice(1)).toMatchObject([
      { action, target: 'n1', detail: expect.stringContaining(error.message) },
    ]);
  });
});

describe('listeners', () => {
  it('hear of each change of access once it is on, and of a replaced state', () => {
    const { access, apply, log, clock } = setUp([]);
    const listener = vi.fn<() => void>();
    const unsubscribe = access.onChange(listener);
    const countAfter = (...commands: Command[]): number => (apply(...commands), listener.mock.calls.length);
    const unrelated: Command = { type: 'auditNote', ...NOTE, detail: '' };
    const counts = [
      countAfter(...ENABLE.slice(0, 2)),
      countAfter(...ENABLE.slice(2)),
      countAfter({ type: 'leaseRevoke', leaseId: LEASE }),
      countAfter(revoke(APP)),
    ];
    unsubscribe();
    expect([...counts, countAfter(issue(APP, 'app'), unrelated), clock.armedTimerCount]).toEqual([0, 1, 1, 2, 2, 0]);
    const reader = { auth: log.machine.auth };
    const changes = new AccessChanges(reader, clock);
    changes.check();
    changes.subscribe(listener);
    reader.auth = Object.create(reader.auth);
    changes.check();
    expect(listener).toHaveBeenCalledTimes(3);
    changes.stop();
  });

  it('hear nothing of a token that never expires', async () => {
    const { access, clock } = setUp();
    const listener = vi.fn<() => void>();
    access.onChange(listener);
    expect(access.denial(APP)).toBeNull();
    await clock.advance(1_000);
    expect(listener).not.toHaveBeenCalled();
  });

  it('hear of the expiry of a login only while it is in use, and of none after the stop', async () => {
    const { access, apply, clock, changes } = setUp();
    const signIn = (ttlMs: number): Principal => {
      const { credential } = principalOf({ token: `${ttlMs}` });
      apply({ type: 'authLogin', isExtension: false, credential, identity: 'ci:a', issuer: 'ci', roles: [], ttlMs });
      return { credential };
    };
    const [unused, first, second, last] = [signIn(100), signIn(200), signIn(300), signIn(400)];
    const heard: unknown[] = [];
    const validCount = (): number => [second, first].filter((login) => access.denial(login) === null).length;
    access.onChange(() => heard.push(validCount()));
    expect([validCount(), clock.armedTimerCount]).toEqual([2, 1]);
    await clock.advance(350);
    expect([heard, access.denial(unused)?.code]).toEqual([[1, 0], 'UNAUTHENTICATED']);
    changes.stop();
    apply(revoke(APP));
    expect([access.denial(last), clock.armedTimerCount]).toEqual([null, 0]);
  });

  it('hear of each expiry, also after a jump of the clock', async () => {
    const { access, apply, clock, changes } = setUp();
    const tokens = [1_200, 700, 1e6, 2e6].map((ttlMs) => ({ ttlMs, ...principalOf({ token: `${ttlMs}` }) }));
    apply(...tokens.map((token) => issue(token, 'app', token.ttlMs - 2)));
    apply(revoke(APP));
    // As after any entry that changes no credential.
    changes.check();
    const heard: unknown[] = [];
    access.onChange(() => heard.push([clock.nowMs(), tokens.filter((token) => access.denial(token) !== null).length]));
    await clock.advance(1_200);
    vi.spyOn(clock, 'wallTimeMs').mockReturnValue(clock.wallTimeMs() + 1e6);
    await clock.advance(500);
    changes.stop();
    expect([...heard, clock.armedTimerCount]).toEqual([[700, 1], [1_200, 2], [1_700, 3], 0]);
  });
});
