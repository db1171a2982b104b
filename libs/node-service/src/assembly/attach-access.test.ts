import { CLUSTER_IDENTITY, leaseNeed, type AuthReader, type Command } from '@latchkey/state-machine';
import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { grant, lease, put } from '../../../state-machine/src/test-support/commands.js';
import { issue, revokeToken, role } from '../../../state-machine/src/test-support/secured-machine.js';
import { SILENT } from '../../../testing/src/test-node.js';
import { LocalLog, NO_LEADER } from '../leases/lessor/test-support/local-log.js';
import { ADMIN, ADMIN_TOKEN, LoneNode } from '../test-support/lone-node.js';
import { attachAccess } from './attach-access.js';

const APP = { credential: 't:app' };
const enabling = (ttlMs = 0): Command[] => [
  role('create', 'app'),
  issue('app', { ttlMs }),
  issue('admin', { reason: 'enable' }),
];
const apply = (log: LocalLog, ...commands: Command[]): void =>
  void log.apply(commands, { type: 'none', credential: CLUSTER_IDENTITY });

function setUp(bootstrapToken = '') {
  const [clock, log] = [new VirtualClock(), new LocalLog()];
  const [onApply, onReplaced] = [vi.fn<(listener: () => void) => void>(), vi.fn<(listener: () => void) => void>()];
  const node = {
    state: { reader: log.machine, onApply, onReplaced },
    hasCaughtUp: true,
    serving: { readBarrier: vi.fn(async () => undefined) },
    start: vi.fn(async () => undefined),
    stop: vi.fn(async () => undefined),
  };
  const early: { reader: { auth: AuthReader } | null } = { reader: null };
  const parts = { options: { nodeId: 'n1', bootstrapToken }, clock, node, early, proposer: log, logger: SILENT };
  // The fakes have only the members that `attachAccess` uses.
  return { ...attachAccess(parts as unknown as Parameters<typeof attachAccess>[0]), clock, log, node, early };
}

it('ends the watch of a revoked token before it shows a write of the same entry', async () => {
  const node = await new LoneNode().start({ bootstrapToken: ADMIN_TOKEN });
  const principal = await node.issue('app', [{ permission: 'read', resource: 'key', name: 'a' }]);
  const seen: string[] = [];
  const link = { unsentBytes: 0, sizeOf: () => 1, sendResponses: () => undefined };
  node.service
    .connect(
      {
        ...link,
        scheduleFlush: (flush) => node.clock.defer(flush),
        sendWatch: (entries) => void seen.push(...entries.map(([, { content }]) => content.type)),
      },
      principal,
    )
    .receive({ session: null, acknowledgedThrough: 0, requests: [[1, { op: 'watch', range: { key: 'a' } }]] });
  await node.clock.settle();
  await node.settle(node.propose(put('a', '1')));
  await node.settle(node.propose({ type: 'authRevoke', ...principal, force: false }, put('a', '2')));
  expect(seen).toEqual(['created', 'events', 'ended']);
});

it('accepts the token of a login', async () => {
  const node = await new LoneNode().start({ bootstrapToken: ADMIN_TOKEN });
  const terms = { identity: 'ci:job', roles: [], ttlMs: 60_000 };
  const { token } = await node.settle(node.service.logins.login({ terms, issuer: 'ci', isCallerOf: () => false }));
  const { access } = node.service;
  expect(access.identityOf(await access.authenticate({ token }))).toBe('ci:job');
});

it.each(['onApply', 'onReplaced'] as const)('announces a revocation that comes by %s', (event) => {
  const { access, log, node } = setUp();
  const listener = vi.fn();
  access.onChange(listener);
  apply(log, ...enabling(), revokeToken('app'));
  node.state[event].mock.lastCall?.[0]();
  expect(listener).toHaveBeenCalledOnce();
});

it('decides by the tokens of the store while that loads, and afterwards by the state', () => {
  const { access, early } = setUp();
  const stored = new LocalLog();
  apply(stored, ...enabling());
  early.reader = stored.machine;
  expect([access.denial(APP), access.denial(ADMIN)]).toMatchObject([null, { code: 'UNAUTHENTICATED' }]);
  early.reader = null;
  expect(access.isEnabled).toBe(false);
});

it('refuses a lease without an owner to an identity that could not write its keys, after a read barrier', async () => {
  const { access, log, node } = setUp();
  apply(log, grant(1), put('a', '1', { leaseId: lease(1) }), ...enabling());
  expect(await access.confirm(APP, [leaseNeed(lease(1))])).toMatchObject({ code: 'PERMISSION_DENIED' });
  expect(node.serving.readBarrier).toHaveBeenCalledOnce();
});

it('attaches a credential to commands', () => {
  const { access } = setUp();
  expect(access.originOf(APP)).toEqual({ type: 'none', ...APP });
});

it('installs the bootstrap token once the node has started', async () => {
  const { access, start, clock, log, node } = setUp(ADMIN_TOKEN);
  node.start.mockImplementation(async () => {
    await clock.settle();
    expect(log.proposed).toEqual([]);
  });
  await start();
  await clock.settle();
  expect([node.start.mock.calls.length, access.identityOf(ADMIN)]).toEqual([1, 'admin']);
});

it('leaves no timer behind, even if the node fails to stop', async () => {
  const { start, stop, clock, log, node } = setUp(ADMIN_TOKEN);
  log.failure = { error: NO_LEADER, isApplied: false };
  await start();
  await clock.settle();
  apply(log, ...enabling(60_000));
  node.state.onApply.mock.lastCall?.[0]();
  expect(clock.armedTimerCount).toBe(2);
  node.stop.mockRejectedValue(new Error('cannot close'));
  await expect(stop()).rejects.toThrow('cannot close');
  expect(clock.armedTimerCount).toBe(0);
});
