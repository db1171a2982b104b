import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CLI_ENTRY, runCli } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';
import { waitFor } from '../../support/wait-for.js';

const LIMIT_MS = 60_000;
const IDS = ['n1', 'n2', 'n3'] as const;
type Id = (typeof IDS)[number];

describe('a cluster file with one first member and two that join', () => {
  const processes = new Map<Id, Program>();
  let folder = '';
  let ports: readonly number[] = [];
  const clientUrl = (id: Id): string => `http://127.0.0.1:${ports[IDS.indexOf(id)]}`;
  const peerUrl = (id: Id): string => `http://127.0.0.1:${ports[IDS.length + IDS.indexOf(id)]}`;

  beforeAll(async () => {
    folder = scratchDirectory();
    ports = await freePorts(2 * IDS.length);
    const nodes = IDS.map((id) => ({
      id,
      peerUrl: peerUrl(id),
      client: { port: Number(new URL(clientUrl(id)).port) },
      join: id !== 'n1',
    }));
    const file = { clusterId: 'founder', secret: 'a secret of this test', storage: 'memory', nodes };
    // YAML is a superset of JSON.
    writeFileSync(join(folder, 'cluster.yaml'), JSON.stringify(file));
  });
  afterAll(async () => {
    await Promise.all([...processes.keys()].map(stop));
  });

  function start(id: Id): void {
    const args = ['node', '--config', join(folder, 'cluster.yaml'), '--node-id', id];
    processes.set(id, Program.node([CLI_ENTRY, ...args]));
  }
  const stop = async (id: Id) => processes.get(id)?.stop();
  const ready = (id: Id): Promise<true> =>
    waitFor(`${id} to be ready`, async () => ((await fetch(`${clientUrl(id)}/readyz`)).ok ? true : null), LIMIT_MS);
  const latchkey = async (by: Id, ...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runCli([clientUrl(by)], args);
    if (code !== 0) throw new Error(`latchkey ${args.join(' ')}: ${stderr}`);
    return stdout;
  };

  it('stays one cluster when the first member comes back with nothing', async () => {
    for (const id of IDS) start(id);
    await ready('n1');
    for (const id of ['n2', 'n3'] as const) {
      await latchkey('n1', 'member', 'add', id, peerUrl(id));
      await ready(id);
      await latchkey('n1', 'member', 'promote', id);
    }
    await latchkey('n1', 'kv', 'put', 'held', 'by somebody');

    // What it has in memory is gone.
    await stop('n1');
    start('n1');
    await ready('n1');
    expect(await latchkey('n1', 'kv', 'get', 'held')).toContain('by somebody');
  });
});
