// What a user sees who tests with Jest and its default settings.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../support/launcher/free-ports.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { ServerCluster } from '../../support/server-cluster.js';

// Each spec keeps the SDK reachable through a module of Node. Otherwise Jest may collect it, and with it a leaked handle.
const CLIENT = `
  const { connect } = (require('node:events').kept = require('@latchkey/sdk'));
  const { createTestCluster } = require('@latchkey/sdk/testing');

  async function use(client) {
    client.on('connected', () => {});
    const live = await client.config('shop').live('limits');
    await live.sync((await client.config('shop').set('limits/max', 5)).revision);
    await client.lock('job').run(({ signal }) => signal.aborted);
    await client.election('scheduler').campaign({});
    await client.lease({ ttlMs: 60_000 });
    await client.kv.watch('key').opened;
    await client.cron('report', '@daily', () => {});
    await client.partitions('feeds', { count: 2 }).join(() => {});
    await client.close();
  }`;

const NEST = `
  import events from 'node:events';
  import { Latchkey } from '@latchkey/sdk';
  import * as nest from '@latchkey/sdk/nest';
  import { ConfigModule } from '@nestjs/config';
  import { Test } from '@nestjs/testing';

  const { LatchkeyModule, LatchkeyTestingModule, latchkeyConfigLoader } = nest;
  events.kept = Latchkey;
  const endpoints = [process.env.ENDPOINT];
  const settings = () => LatchkeyModule.forFeature([{ namespace: 'shop' }]);

  async function use(root) {
    const elected = {};
    class Worker {
      lead() { elected.resolve(); }
      report() {}
      feed() {}
    }
    const decorators = {
      lead: nest.LeaderOnly('prices'),
      report: nest.CronOnce('@daily', { name: 'report' }),
      feed: nest.Partitioned('news', { count: 2 }),
    };
    for (const [name, decorator] of Object.entries(decorators))
      Object.defineProperty(Worker.prototype, name, Reflect.decorate(
        [decorator], Worker.prototype, name, Object.getOwnPropertyDescriptor(Worker.prototype, name)));
    const leads = new Promise((resolve) => (elected.resolve = resolve));
    const module = await Test.createTestingModule({ imports: [root, settings()], providers: [Worker] }).compile();
    await module.init();
    await leads;
    await module.get(Latchkey).lock('job').run(() => {});
    await module.close();
  }`;

const CLOSING_SPECS = {
  'client.spec.js': `${CLIENT}
    it('works', async () => use(await connect({ endpoints: [process.env.ENDPOINT] })));`,
  'test-cluster.spec.js': `${CLIENT}
    it('works', async () => {
      const cluster = await createTestCluster();
      await use(await cluster.connect());
      await cluster.close();
    });`,
  'nest.spec.mjs': `${NEST}
    it('works', () => use(LatchkeyModule.forRoot({ endpoints })));`,
  'nest-testing.spec.mjs': `${NEST}
    it('works', () => use(LatchkeyTestingModule.forRoot()));`,
};

const WAITING_IMPORTS = {
  forRoot: 'LatchkeyModule.forRoot({ endpoints })',
  forFeature: 'LatchkeyModule.forRoot({ endpoints, waitForCluster: false }), settings()',
  latchkeyConfigLoader: `ConfigModule.forRoot({ load: [latchkeyConfigLoader({ endpoints }, { namespace: 'shop' })] })`,
};

let project: PackageProject;

beforeAll(async () => {
  project = await PackageProject.create({ files: CLOSING_SPECS });
}, INSTALL_TIMEOUT_MS);

afterAll(() => project?.[Symbol.asyncDispose]());

async function jest(args: readonly string[], endpoint: string): Promise<string> {
  const variables = { NODE_OPTIONS: '--experimental-vm-modules', ENDPOINT: endpoint };
  return (await project.start('jest', ['--runInBand', '--transform={}', ...args], variables).ended).stderr;
}

describe('jest --detectOpenHandles', () => {
  let cluster: ServerCluster;
  beforeAll(async () => {
    cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());
  const detect = (file: string): Promise<string> =>
    jest(['--detectOpenHandles', '--forceExit', '--testTimeout=60000', '--runTestsByPath', file], cluster.url('n1'));

  it.each(Object.keys(CLOSING_SPECS))('reports nothing for %s', async (file) => {
    const output = await detect(file);
    expect(output).toMatch(/Tests: +1 passed/);
    expect(output).not.toContain('open handle');
  });

  it('reports a client that was left open', async () => {
    await project.write({
      'open.spec.js': `${CLIENT}\nit('works', () => connect({ endpoints: [process.env.ENDPOINT] }));`,
    });
    expect(await detect('open.spec.js')).toContain('open handle');
  });
});

it.each(Object.entries(WAITING_IMPORTS))('says that %s waits for a node before Jest gives up', async (_, imports) => {
  const endpoint = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  // Jest's 5 s begin once Nest has built the module, so that a busy machine cannot change the order of the two timers.
  const spec = `${NEST}
    beforeAll(async () => {
      Test.createTestingModule({ imports: [${imports}] }).compile().catch(() => {});
      for (let turn = 0; turn < 10; turn += 1) await new Promise(setImmediate);
    }, 60_000);
    it('starts', () => new Promise(() => {}));`;
  await project.write({ 'waiting.spec.mjs': spec });
  const output = await jest(['--forceExit', '--runTestsByPath', 'waiting.spec.mjs'], endpoint);
  expect(output).toMatch(
    new RegExp(`LATCHKEY_WAITING_FOR_NODE.*waiting for a Latchkey node \\(${endpoint}[^]*Exceeded timeout of 5000 ms`),
  );
});
