import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { nodeId } from '@latchkey/raft';
import { Latchkey } from '@latchkey/sdk';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ClusterClock } from '../../../libs/testing/src/cluster-clock.js';
import { PeerNetwork } from '../../../libs/testing/src/peer-network.js';
import { TestClient } from '../../../libs/testing/src/test-client.js';
import { endpointOf, TestNode } from '../../../libs/testing/src/test-node.js';
import { readSettings } from '../../../apps/sdk/src/connect-options.js';
import { scratchDirectory } from '../../support/scratch.js';
import { finish } from './fleet.js';

const ID = nodeId('n1');
const folder = scratchDirectory();

/** One node, which a test can restart with other options or replace by an empty one. */
class Site {
  readonly clock = new ClusterClock('manual');
  readonly #parts = { members: [ID], clock: this.clock, network: new PeerNetwork(this.clock), random: () => 0.5 };
  readonly #nodes = [new TestNode(ID, this.#parts)];
  #leaseCount = 0;

  constructor() {
    onTestFinished(() => this.clock.stop());
  }

  async restart({ isEmpty = false } = {}): Promise<void> {
    this.#nodes[0]?.crash();
    if (isEmpty) this.#nodes[0] = new TestNode(ID, this.#parts);
    await this.#nodes[0]?.start();
    await this.clock.advance(3_000);
  }

  async connect(): Promise<Latchkey> {
    const newLeaseId = (): string => String((this.#leaseCount += 1)).padStart(16, '0');
    const settings = readSettings({ endpoints: [endpointOf(ID)], waitForCluster: false });
    const { core } = new TestClient({ ...this.#parts, nodes: this.#nodes, newLeaseId }, settings);
    await core.open();
    return new Latchkey(core);
  }

  async finish<Result>(promise: Promise<Result>): Promise<Result> {
    const result = await finish(promise, (durationMs) => this.clock.advance(durationMs));
    await this.clock.advance(20);
    return result;
  }
}

describe('a live object', () => {
  it.each([
    ['one namespace', (client: Latchkey) => client.config('app')],
    ['layers', (client: Latchkey) => client.layers(['base', 'app'])],
  ])('of %s keeps its value and its file while another history has none', async (name, configOf) => {
    const site = new Site();
    await site.restart();
    const client = await site.connect();
    await site.finish(client.config('app').set('switches/checkout', false));
    const lastKnownGoodFile = join(folder, `${name}.json`);
    const live = await configOf(client).live('switches', { lastKnownGoodFile });
    live.on('error', () => undefined);
    // These nodes announce no history id, so the client needs an open watch to see the revision fall.
    await site.clock.advance(100);
    await site.restart({ isEmpty: true });
    const restarted = await configOf(await site.connect()).live('switches', { lastKnownGoodFile });
    restarted.on('error', () => undefined);
    await site.clock.advance(3_000);
    expect([live.value, restarted.value]).toEqual([{ checkout: false }, { checkout: false }]);
    expect(Math.min(live.staleMs, restarted.staleMs)).toBeGreaterThan(0);
    await site.finish(client.config('app').set('switches/checkout', true));
    expect([live.value, restarted.value]).toEqual([{ checkout: true }, { checkout: true }]);
    await site.finish(client.config('app').delete('switches/checkout'));
    expect([live.value, restarted.value]).toEqual([{}, {}]);
  });

  it.each([
    ['one namespace', (client: Latchkey) => client.config('app')],
    ['layers', (client: Latchkey) => client.layers(['base', 'app'])],
  ])('of %s keeps each lost setting until that one is stored', async (name, configOf) => {
    const site = new Site();
    await site.restart();
    const client = await site.connect();
    const config = client.config('app');
    for (const [key, value] of Object.entries({ on: false, max: 5, db: { a: 1, b: 2 } }))
      await site.finish(config.set(key, value));
    const options = { lastKnownGoodFile: join(folder, `lost in ${name}.json`) };
    const live = await configOf(client).live('', options);
    const errors: unknown[] = [];
    live.on('error', (error) => errors.push(error));
    await site.clock.advance(100);
    await site.restart({ isEmpty: true });
    await site.clock.advance(3_000);
    await site.finish(client.config('base').set('on', true));
    await site.finish(config.import('max: 6\ndb: {a: 3, b: 4}', { format: 'yaml' }));
    const kept = { on: false, max: 6, db: { a: 3, b: 4 } };
    expect([live.value, String(errors.at(-1))]).toEqual([kept, expect.stringContaining('lacks app/on;')]);
    expect((await site.finish(config.status())).instances).toMatchObject([{ state: 'rejected' }]);
    await expect.poll(() => readFile(options.lastKnownGoodFile, 'utf8')).toContain('"value":6');
    const restarted = await configOf(await site.connect()).live('', options);
    restarted.on('error', () => undefined);
    await site.clock.advance(100);
    expect(restarted.value).toEqual(kept);
    await site.finish(config.set('on', false));
    await site.clock.advance(100);
    expect([live.staleMs, restarted.staleMs]).toEqual([0, 0]);
  });

  it('takes a deletion that was made while its process was down', async () => {
    const site = new Site();
    await site.restart();
    const config = (await site.connect()).config('app');
    await site.finish(config.set('max', 1));
    const options = { lastKnownGoodFile: join(folder, 'deleted.json') };
    (await config.live('', options)).close();
    await site.finish(config.delete('max'));
    expect((await config.live('', options)).value).toEqual({});
  });

  it('drops its candidate in a new history, and reports no revision of the old one', async () => {
    const site = new Site();
    await site.restart();
    const config = (await site.connect()).config('app');
    for (const max of [1, 2, 3]) await site.finish(config.set('max', max));
    const apply = ({ max }: { max?: number }): unknown =>
      max === 3 || max === 4 ? null : Promise.reject(new Error('no'));
    const live = await site.finish(config.live('', { apply }));
    live.on('error', () => undefined);
    const rollout = await site.finish(config.rollout([{ key: 'max', value: 4 }], { stages: [1] }));
    expect(live.value).toEqual({ max: 4 });
    await site.restart({ isEmpty: true });
    await site.finish(config.set('max', 9));
    expect(live.value).toEqual({ max: 3 });
    expect((await site.finish(config.status())).instances).toMatchObject([{ state: 'rejected', revision: 0 }]);
    await expect(rollout.abort()).rejects.toThrow('recreated or restored');
  });

  it('that starts from its file because it rejects the stored settings is reported as rejecting them', async () => {
    const site = new Site();
    await site.restart();
    const config = (await site.connect()).config('app');
    await site.finish(config.set('max', 1));
    const apply = vi.fn<(value: { max?: number }) => unknown>(
      ({ max }) => max === 0 && Promise.reject(new Error('no')),
    );
    const options = { lastKnownGoodFile: join(folder, 'max.json'), apply };
    (await config.live('', options)).close();
    await site.finish(config.set('max', 0));
    const live = await config.live('', options);
    live.on('error', () => undefined);
    await site.clock.advance(20);
    expect([live.value, apply.mock.lastCall]).toEqual([{ max: 1 }, [{ max: 1 }]]);
    expect((await site.finish(config.status())).instances).toMatchObject([{ state: 'rejected', revision: 0 }]);
  });
});
