import { tokenIdOf } from '@latchkey/state-machine';
import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { LocalLog, NO_LEADER } from '../leases/lessor/test-support/local-log.js';
import { BEAT_MS } from '../options/election-times.js';
import { ConfiguredTokens, tokenHashesOf } from './configured-tokens.js';
import { principalOf } from './principal.js';

const credentialOf = (token: string): string => principalOf({ token }).credential;
const BOTH = { bootstrapToken: 'first', recoveryToken: 'spare' };

function setUp(options: object, log = new LocalLog()) {
  const [clock, logs] = [new VirtualClock(), new Array<string>()];
  const note = (message: string, fields: object): void => void logs.push(`${message} ${Object(fields).tokenId}`);
  const parts = {
    options: { nodeId: 'n1', ...options },
    reader: log.machine,
    proposer: log,
    clock,
    logger: { info: note, warn: note },
  };
  const identities = (...names: string[]): unknown[] =>
    names.map((name) => log.machine.auth.actor(credentialOf(name), 0)?.identity);
  return { tokens: new ConfiguredTokens(parts as never), clock, log, logs, identities };
}

it('installs each token once, as an administrator, and a restart does not undo a revocation', async () => {
  const { tokens, log, logs, identities } = setUp(BOTH);
  await Promise.all([tokens.install(), tokens.install()]);
  await tokens.install();
  expect([tokens.requiresAuth, ...identities('first', 'spare')]).toEqual([true, 'admin', 'recovery']);
  expect(log.proposed).toMatchObject(
    ['bootstrap', 'recover'].map((reason) => ({ reason, roles: ['admin'], ttlMs: 0, force: false })),
  );
  expect(logs).toEqual([
    expect.stringMatching(`enabled .* ${tokenIdOf(credentialOf('first'))}$`),
    expect.stringMatching(/^recovery token installed/),
  ]);
  for (const name of ['first', 'spare'])
    log.apply([{ type: 'authRevoke', credential: credentialOf(name), force: true }], {
      type: 'none',
      credential: '(cluster)',
    });
  const restarted = setUp({ ...BOTH, bootstrapToken: 'another' }, log);
  await restarted.tokens.install();
  expect([log.proposed.length, restarted.logs]).toEqual([2, [expect.stringContaining('is ignored')]]);
});

it.each([true, false])(
  'requires authentication without a bootstrap token only if it is told to: %s',
  (requiresAuth) => {
    expect(setUp({ requiresAuth }).tokens.requiresAuth).toBe(requiresAuth);
  },
);

it('does not call a token new that another node has installed first', async () => {
  const { tokens, log, logs } = setUp({ bootstrapToken: 'first' });
  const { propose } = log;
  log.propose = (...proposal) => propose(...proposal).then(() => propose(...proposal));
  await tokens.install();
  expect(logs).toEqual([]);
});

it('tries again until there is a leader, or until it is stopped', async () => {
  const worlds = [setUp(BOTH), setUp(BOTH), setUp(BOTH)] as const;
  for (const world of worlds) {
    world.log.failure = { error: NO_LEADER, isApplied: false };
    world.tokens.start();
    if (world === worlds[1]) world.tokens.stop();
    await world.clock.advance(600);
    if (world === worlds[2]) world.tokens.stop();
    world.log.failure = null;
    await world.clock.advance(150);
  }
  expect(worlds.map(({ identities, clock }) => [...identities('first'), clock.armedTimerCount])).toEqual([
    ['admin', 0],
    [undefined, 0],
    [undefined, 0],
  ]);
});

it('leaves a bug uncaught', () => {
  const { tokens } = setUp({});
  const installing = Promise.resolve();
  const then = vi.spyOn(installing, 'then');
  vi.spyOn(tokens, 'install').mockImplementation(() => installing);
  tokens.start();
  expect(() => then.mock.lastCall?.[1]?.(new TypeError('a bug'))).toThrow('a bug');
});

it('installs the tokens of live standbys only, and each once', async () => {
  const processes: object[] = [{ liveness: 'live', build: {} }];
  const { tokens, clock, logs, identities } = setUp({ standbys: { processes: () => processes } });
  tokens.start();
  await clock.settle();
  for (const liveness of ['live', 'silent', 'absent'])
    processes.push({ liveness, build: { tokenHashes: tokenHashesOf({ recoveryToken: liveness }) } });
  await clock.advance(3 * BEAT_MS);
  tokens.stop();
  expect([tokens.requiresAuth, logs.length, ...identities('live', 'silent', 'absent')]).toEqual([
    false,
    1,
    'recovery',
    undefined,
    undefined,
  ]);
});
