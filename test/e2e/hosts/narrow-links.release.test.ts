// @module-tag hosts
// @module-tag postgres
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseEnv } from 'node:util';
import { describe, expect, it } from 'vitest';
import { Network } from '../../support/hosts/network.js';
import { builtFile } from '../../support/launcher/built-file.js';
import { waitFor } from '../../support/wait-for.js';
import { Site } from './site.js';

const NODES = ['n1', 'n2', 'n3'];
/** The promise leaves out a value that meets a scrub. All other settings are the defaults. */
const NO_SCRUB = { LATCHKEY_VERIFY_INTERVAL_MS: '0' };
const STEPS = ["a client's first write", 'a write under a lock', 'a read under a lock'];
/** An eighth of a value. The clients' small writes keep the lag above zero. */
const SMALL_LAG_BYTES = 64 * 1024;
const CHECKPOINT_LIMIT_MS = 90_000;

type Shape = {
  readonly hosts: readonly string[];
  readonly start: (site: Site) => Promise<void>;
  /** The longest that requirements.md promises for these links. */
  readonly roundTripMs: number;
  /** The senders and receivers of each narrow link. */
  readonly links: readonly (readonly [from: readonly string[], to: readonly string[]])[];
  /** On a link to the database, the promise leaves out a value that meets the checkpoint of the previous one. */
  readonly waitsForCheckpoints?: true;
};

const bothWays = (one: readonly string[], other: readonly string[]): Shape['links'] => [
  [one, other],
  [other, one],
];

const SHAPES: Record<string, Shape> = {
  "the clients' link": { hosts: NODES, start: startThreeNodes, roundTripMs: 300, links: bothWays(['app'], NODES) },
  'the links between nodes': {
    hosts: NODES,
    start: startThreeNodes,
    roundTripMs: 100,
    links: NODES.map((name) => [NODES, [name]]),
  },
  "each node's link to its database": {
    hosts: [...NODES, ...NODES.map((name) => `db-${name}`)],
    start: (site) => startThreeNodes(site, 'postgres'),
    roundTripMs: 300,
    links: NODES.flatMap((name) => bothWays([name], [`db-${name}`])),
    waitsForCheckpoints: true,
  },
  'the link to one Postgres': {
    hosts: ['n1', 'db'],
    start: startOnOnePostgres,
    roundTripMs: 300,
    links: bothWays(['n1'], ['db']),
    waitsForCheckpoints: true,
  },
};

async function startThreeNodes(site: Site, storage = 'embedded'): Promise<void> {
  const file = (name: string): string => join(site.network.folder, 'latchkey-cluster', name);
  const origin = (name: string): string => `https://${name}.test:7301`;
  await site.cli(`init --hosts n1.test,n2.test,n3.test --storage ${storage}`);
  site.variables = {
    LATCHKEY_ENDPOINTS: NODES.map(origin).join(','),
    LATCHKEY_CA: file('ca.crt'),
    LATCHKEY_TOKEN: readFileSync(file('admin-token'), 'utf8').trim(),
  };
  for (const name of NODES) {
    const store =
      storage === 'postgres'
        ? { LATCHKEY_DATABASE_URL: await site.startPostgres(`db-${name}`) }
        : { LATCHKEY_DATA_DIR: join(site.network.folder, name) };
    site.startNode(name, ['--config', file('cluster.yaml'), '--node-id', name], { ...store, ...NO_SCRUB });
  }
  for (const name of NODES) await site.ready(name, origin(name));
}

async function startOnOnePostgres(site: Site): Promise<void> {
  const secrets = parseEnv(await site.cli('init --env'));
  site.variables = {
    LATCHKEY_ENDPOINTS: 'http://n1.test:7301',
    LATCHKEY_TOKEN: secrets['LATCHKEY_BOOTSTRAP_TOKEN'] ?? '',
  };
  site.startNode('n1', [], {
    ...secrets,
    ...NO_SCRUB,
    LATCHKEY_DATABASE_URL: await site.startPostgres('db'),
    LATCHKEY_STANDBY: 'true',
    LATCHKEY_CLIENT_HOST: '0.0.0.0',
    LATCHKEY_AUTH: 'off',
  });
  await site.ready('n1', 'http://n1.test:7301');
}

async function waitForCheckpoints(site: Site): Promise<void> {
  for (const endpoint of (site.variables['LATCHKEY_ENDPOINTS'] ?? '').split(',')) {
    const name = new URL(endpoint).hostname.replace('.test', '');
    const isLagSmall = async (): Promise<true | null> => {
      const metrics = await site.request(name, `${endpoint}/metrics`);
      if (Number(/^latchkey_checkpoint_lag_bytes (\d+)$/m.exec(metrics)?.[1]) < SMALL_LAG_BYTES) return true;
      await setTimeout(500);
      return null;
    };
    await waitFor(`the checkpoint of ${name}`, isLagSmall, CHECKPOINT_LIMIT_MS);
  }
}

/** Returns what the clients have printed. */
async function moveLargeValues({ hosts, start, roundTripMs, links, waitsForCheckpoints }: Shape): Promise<string> {
  await using network = await Network.of([...hosts, 'app', 'admin']);
  await network.useCongestionControl(process.env['CONGESTION_CONTROL'] ?? 'cubic');
  const site = new Site(network);
  await start(site);
  const command = [process.execPath, join(import.meta.dirname, 'large-values.mjs')];
  const clients = network.host('app').start([...command, builtFile('sdk/apps/sdk/src/index.js')], site.variables);
  await clients.printed(/^connected$/m);
  const link = { kilobitsPerSecond: 1_000, delayMs: roundTripMs / 2, queueMs: 200 };
  for (const [from, to] of links) await network.link(from, to, link);
  clients.child.stdin?.write('go\n');
  for (const step of STEPS) {
    await clients.printed(new RegExp(`^waiting for ${step}$`, 'm'));
    if (waitsForCheckpoints) await waitForCheckpoints(site);
    clients.child.stdin?.write('go\n');
  }
  const { code } = await clients.ended;
  return `${clients.output}${code === 0 ? '' : `violation: exit code ${code}`}`;
}

// One at a time, because starting a cluster takes the CPU that the others need to keep their leases.
describe('512 KiB at 1 Mbit/s, with default settings', () => {
  it.for(Object.entries(SHAPES))('cross %s, and cost no lock', async ([, shape]) => {
    const output = await moveLargeValues(shape);
    expect(output).not.toContain('violation');
    expect(output.match(/: done$/gm)).toHaveLength(STEPS.length);
  });
});
