// A real node in virtual time, beside a list of processes that the test controls.
import { createSecretKey, randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { principalOf, processBuildOf, type NodeOptions, type Standbys } from '@latchkey/node-service';
import { invariant, nodeId } from '@latchkey/raft';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { diagnose } from '../../../apps/cli/src/doctor/diagnose.js';
import {
  MAX_TAKEOVER_BYTES,
  MAX_TAKEOVER_VERSIONS,
  takeoverSizeOf,
} from '../../../libs/node-service/src/monitoring/health/takeover-size.js';
import { BEAT_MS } from '../../../libs/node-service/src/options/election-times.js';
import type { KnownProcess } from '../../../libs/node-service/src/ports/standbys.js';
import { STOPPING_MS } from '../../../libs/node-service/src/administration/safe-stop.js';
import { PeerNetwork } from '../../../libs/testing/src/peer-network.js';
import { TestNode } from '../../../libs/testing/src/test-node.js';
import { VirtualClock } from '../../support/virtual-clock.js';

const SEED = 1;
const TOKEN = 'a-token-in-the-settings-of-a-standby';
const OLDER = CURRENT_BEHAVIOUR - 1;
const OLD_BUILD = { version: '0.0.1', maxClusterVersion: OLDER, supportedClusterVersion: OLDER };

type Traits = Partial<KnownProcess>;
const KINDS = {
  healthy: {},
  unlinked: { reachesActive: false },
  justFrozen: { heartbeat: 'stuck' },
  frozen: { heartbeat: 'stuck', liveness: 'silent' },
  replacedWhileFrozen: { heartbeat: 'stuck', liveness: 'silent', state: 'active' },
  crashed: { heartbeat: null, liveness: 'absent' },
  stopping: { state: 'stopping' },
  lockedOut: { connectProblem: 'the database has too many connections' },
  old: { build: OLD_BUILD },
} satisfies Record<string, Traits>;
const KIND_NAMES = Object.keys(KINDS) as (keyof typeof KINDS)[];

/** The node runs in `host0`. It learns of changes to `others` only by a refresh. */
class Listing implements Standbys {
  cutOffBy: string | null = null;
  roundTripMs = 0;
  private known: KnownProcess[];

  constructor(
    private readonly clock: VirtualClock,
    private readonly own: Traits,
    public others: readonly Traits[],
  ) {
    this.known = this.read().slice(0, 1);
  }

  processes(): KnownProcess[] {
    return this.known;
  }

  async checkLogins(): Promise<void> {}

  async refresh(): Promise<boolean> {
    if (this.cutOffBy === null) this.known = this.read();
    return this.cutOffBy === null;
  }

  async set(...others: Traits[]): Promise<void> {
    this.others = others;
    await this.refresh();
    await this.clock.advance(BEAT_MS);
  }

  private read(): KnownProcess[] {
    return [this.own, ...this.others].map((traits, index) => ({
      id: `id${index}`,
      name: `host${index}`,
      contact: { addresses: [], publicKey: `key${index}` },
      build: processBuildOf({}),
      state: index === 0 ? 'active' : 'standby',
      reachesActive: true,
      heartbeat: String(Math.floor(this.clock.nowMs() / BEAT_MS)),
      liveness: 'live',
      isSelf: index === 0,
      ...traits,
    }));
  }
}

async function start(others: readonly Traits[] = [], options: Partial<NodeOptions> = {}) {
  const clock = new VirtualClock();
  const standbys = new Listing(clock, { build: processBuildOf(options) }, others);
  const members = [nodeId('n1')];
  const node = new TestNode(nodeId('n1'), { members, clock, network: new PeerNetwork(clock), random: () => 0.5 });
  const settle = async <Result>(promise: Promise<Result>): Promise<Result> => {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await clock.until(() => isSettled);
    return promise;
  };
  await settle(node.start({ ...options, standbys }));
  await clock.advance(1_000);
  await standbys.refresh();
  await clock.advance(1_000);
  const { service } = node;
  invariant(service !== null, 'the node has started');
  const mayStop = async (index: number, takeTurns = true) =>
    (await service.processStop?.ask({ forwarder: index === 0 ? null : `key${index}`, takeTurns }))?.safe;
  const findings = (status = service.status.status()) => {
    const nodes = [{ status, notReady: null, disk: { writes: 0, slowWrites: 0, meanMs: 0 } }];
    const found = diagnose({ visits: [], failures: [], nodes, newest: status, nowMs: 0 }).findings;
    return found.map(({ check, message }) => `${check}: ${message}`);
  };
  return { clock, standbys, service, settle, mayStop, findings };
}

it.for(['frozen', 'replacedWhileFrozen', 'crashed'] as const)(
  'lists a restarted process once, if its old entry is %s',
  async (kind) => {
    const { standbys, service, findings } = await start();
    await standbys.set(KINDS.healthy, { ...KINDS[kind], name: 'host1' }, { ...KINDS[kind], name: 'host0' });
    expect(service.status.status().standby?.processes.map(({ name }) => name)).toEqual(['host0', 'host1']);
    expect(findings()).toEqual([]);
  },
);

describe('asking to stop', () => {
  it('always leaves a process that works, and lets one go if there are two', async () => {
    const kinds = fc.array(fc.constantFrom('healthy', ...KIND_NAMES), { maxLength: 3 });
    const delays = fc.array(fc.constantFrom(0, 1, 200, 800, 3_000), { minLength: 4, maxLength: 4 });
    const law = fc.property(kinds, delays, async (others, delaysMs) => {
      const { clock, standbys, settle, mayStop } = await start();
      await standbys.set(...others.map((kind) => KINDS[kind]));
      const working = ['healthy', ...others].flatMap((kind, index) => (/healthy|unlinked/.test(kind) ? index : []));
      const asked = working.map(async (index) => {
        await new Promise<void>((resolve) => void clock.setTimer(delaysMs[index] ?? 0, resolve));
        return mayStop(index);
      });
      const [active, ...rest] = await settle(Promise.all(asked));
      // A successor knows of no verdict, so the active process leaves alone.
      expect(rest).toEqual(rest.map(() => active === false));
      if (rest.length === 0) expect(active).toBe(false);
    });
    await fc.assert(law, { seed: SEED, numRuns: 150 });
  });

  it('counts on a standby again that did not use its verdict', async () => {
    const { clock, settle, mayStop, service } = await start([KINDS.healthy]);
    expect([await settle(mayStop(1)), await settle(mayStop(0))]).toEqual([true, false]);
    expect(service.status.status().standby?.toleratedProcessFailures).toBe(0);
    await clock.advance(STOPPING_MS);
    expect(await settle(mayStop(0))).toBe(true);
    expect(service.status.status().standby?.toleratedProcessFailures).toBe(0);
  });

  it('keeps the active process while a standby that was let go may only be reconnecting', async () => {
    const { standbys, settle, mayStop } = await start([KINDS.healthy, KINDS.healthy]);
    expect(await settle(mayStop(1))).toBe(true);
    await standbys.set(KINDS.crashed, KINDS.healthy);
    expect(await settle(mayStop(0))).toBe(false);
  });

  it('lets the last one go in a shutdown, but none without the database', async () => {
    const { standbys, settle, mayStop } = await start([KINDS.healthy]);
    standbys.cutOffBy = 'no answer';
    expect([await settle(mayStop(0)), await settle(mayStop(1))]).toEqual([false, false]);
    standbys.cutOffBy = null;
    expect([await settle(mayStop(1, false)), await settle(mayStop(0, false))]).toEqual([true, true]);
  });
});

describe('the reports', () => {
  it.each([
    ['healthy', 1, []],
    ['unlinked', 1, ['peers: host1 cannot reach the active process host0']],
    ['frozen', 0, ['peers: host1 cannot take over: it sends no heartbeat']],
    ['replacedWhileFrozen', 0, ['peers: host1 cannot take over: it sends no heartbeat']],
    ['crashed', 0, ['peers: host1 cannot take over: it has no connection']],
    ['stopping', 0, []],
    ['old', 0, ['peers: host1 cannot take over: it is too old', 'host1 runs 0.0.1']],
  ] as const)('count a standby that is %s as %i', async (kind, count, expected) => {
    const { standbys, service, findings } = await start();
    await standbys.set(KINDS[kind]);
    expect(service.status.status().standby?.toleratedProcessFailures).toBe(count);
    expect(findings()).toEqual(expected.map((text) => expect.stringContaining(text)));
  });

  it('claim no tolerance while the active process does not serve', async () => {
    const { service } = await start([KINDS.healthy]);
    service.node.beginStop();
    expect(service.status.status().standby).toMatchObject({
      toleratedProcessFailures: 0,
      processes: [{ problem: 'is not ready' }, {}],
    });
  });

  it('warn of a distant database even for an empty store', async () => {
    const { standbys, findings } = await start();
    standbys.roundTripMs = 200;
    expect(findings()).toEqual([
      expect.stringMatching(/a takeover makes calls wait about 6 s.* at 200 ms for each round trip/),
    ]);
  });

  it('find another key under the same id, but not a rotation in progress', async () => {
    const newKey = (id: string) => [id, createSecretKey(randomBytes(32))] as const;
    const [old, next] = [newKey('old'), newKey('next')];
    const { standbys, findings } = await start([], { encryptionKeys: new Map([old, next]) });
    for (const keys of [[old], [next, old]]) {
      await standbys.set({ build: processBuildOf({ encryptionKeys: new Map(keys) }) });
      expect(findings()).toEqual([]);
    }
    await standbys.set({ build: processBuildOf({ encryptionKeys: new Map([newKey('next'), old]) }) });
    expect(findings()).toEqual([expect.stringMatching(/^secrets: .*host0 .* different encryption key named "next"/)]);
  });

  it.each([
    [0.5, []],
    [0.51, [expect.stringMatching(/^quota: a takeover makes calls wait about 3 s/)]],
  ])('add up the versions and the bytes of a takeover, at %d of each limit', async (share, expected) => {
    const { service, findings } = await start();
    const takeoverSize = takeoverSizeOf(
      {
        versionCount: share * MAX_TAKEOVER_VERSIONS,
        byteCount: share * MAX_TAKEOVER_BYTES,
      },
      0,
    );
    const standby = { processes: [], toleratedProcessFailures: 0, takeoverSize };
    expect(findings({ ...service.status.status(), standby })).toEqual(expected);
  });
});

describe('the cluster version', () => {
  it('rises to the floor although an old process runs, because only this one can serve', async () => {
    const { service } = await start([{ build: OLD_BUILD }]);
    expect([service.node.isReady, service.status.status().clusterVersion]).toEqual([true, 9]);
  });

  it.each(['healthy', 'frozen', 'crashed'] as const)(
    'waits for an old %s process that only a refresh shows',
    async (kind) => {
      const { standbys, service, settle } = await start([{ ...KINDS[kind], build: OLD_BUILD }], {
        minClusterVersion: 8,
      });
      const { clusterVersion } = service.node;
      expect(service.status.status()).toMatchObject({ clusterVersion: OLDER, laggingMembers: ['n1'] });
      await expect(settle(clusterVersion.require('this', CURRENT_BEHAVIOUR))).rejects.toMatchObject({
        body: { code: 'UPGRADE_REQUIRED', message: expect.stringContaining('process host1 must be upgraded') },
      });
      await standbys.set({ ...KINDS.stopping, build: OLD_BUILD });
      expect(clusterVersion.current).toBe(CURRENT_BEHAVIOUR);
    },
  );
});

describe('the tokens in the settings of a standby', () => {
  it.each([
    ['admin', {}, { bootstrapToken: TOKEN }],
    ['recovery', { bootstrapToken: 'lost' }, { recoveryToken: TOKEN }],
    [null, { bootstrapToken: 'first' }, { bootstrapToken: TOKEN }],
  ])('give the identity %s without a takeover, and none from a copied entry', async (identity, own, theirs) => {
    const build = processBuildOf(theirs);
    const { standbys, service } = await start([{ ...KINDS.crashed, build }], own);
    const principal = principalOf({ token: TOKEN });
    expect(service.access.identityOf(principal)).toBeNull();
    await standbys.set({ build });
    expect(service.access.identityOf(principal)).toBe(identity);
    expect(JSON.stringify(service.status.status())).not.toContain(principal.credential);
  });
});
