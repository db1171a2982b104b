import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { checkpointStoreChecks, identityStoreChecks, logStoreChecks, peerTransportChecks } from '@latchkey/conformance';
import { connect } from '@latchkey/sdk';
import type { NodeStatus } from '../../support/launcher/cluster.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import type { Program } from '../../support/launcher/program.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { waitFor } from '../../support/wait-for.js';

const IDS = ['n1', 'n2', 'n3'];
/** Enough for the others to compact their logs, so that a node that was down needs a snapshot. */
const WRITES = 40;

let project: PackageProject;

beforeAll(async () => {
  project = await PackageProject.create({ copy: 'examples/plugins' });
  await project.run('tsc');
}, INSTALL_TIMEOUT_MS);

afterAll(() => project?.[Symbol.asyncDispose]());

describe('the example store and transport, against the installed package', () => {
  it('pass the conformance suites', async () => {
    const { stdout } = await project.run('node', ['--test', '--test-reporter=tap', 'dist/conformance.js']);
    const count = [logStoreChecks, checkpointStoreChecks, identityStoreChecks, peerTransportChecks].flat().length;
    expect(stdout).toContain(`# pass ${count}\n# fail 0\n`);
  });

  it('carry three nodes through a leader kill, and take a restore', { timeout: INSTALL_TIMEOUT_MS }, async () => {
    const ports = await freePorts(6);
    const example = readFileSync(join(project.path, 'cluster.yaml'), 'utf8');
    const file = example.replaceAll(/7[34]0\d/g, (port) =>
      String(ports[['7301', '7302', '7303', '7401', '7402', '7403'].indexOf(port)]),
    );
    await project.write({
      'cluster.yaml': `${file}settings: { snapshotEntries: 10 }\n`,
      'pid.cjs': 'console.log(`pid ${process.pid}`)',
    });
    const startNode = (id: string): Program =>
      start('latchkey', ['node', '--config', 'cluster.yaml', '--node-id', id], { NODE_OPTIONS: '--require ./pid.cjs' });
    const nodes = IDS.map(startNode);
    const endpoints = ports.slice(0, 3).map((port) => `http://127.0.0.1:${port}`);
    const statuses = (): Promise<NodeStatus[]> =>
      Promise.all(endpoints.map(async (url) => (await (await fetch(`${url}/v1/status`)).json()) as NodeStatus));
    for (const node of nodes) await node.printed(/"started"/);
    const client = await connect({ endpoints, sessionTtlMs: 60_000, requestTimeoutMs: 60_000 });
    onTestFinished(() => client.close());
    const lock = await client.lock('job').acquire();
    await client.config('app').set('before', 1);

    const { nodeId } = await waitFor('a leader', async () => (await statuses()).find(({ role }) => role === 'leader'));
    const leader = nodes[IDS.indexOf(nodeId)];
    // The second process is the server; the first is the CLI that started it.
    process.kill(Number((await leader?.printed(/pid \d+\npid (\d+)/))?.[1]), 'SIGKILL');
    await leader?.ended;
    for (let write = 1; write <= WRITES; write += 1) await client.config('app').set('after', write);
    expect(await client.config('app').get('before')).toMatchObject({ value: 1 });
    expect(await client.lock('job').inspect()).toMatchObject({ holders: [{ fencingToken: lock.fencingToken }] });

    await startNode(nodeId).printed(/"started"/);
    await expect.poll(async () => new Set((await statuses()).map(({ stateHash }) => stateHash)).size).toBe(1);
    expect(readdirSync(join(project.path, '.latchkey'))).toEqual(
      expect.arrayContaining(IDS.map((id) => `plugins-${id}.mdb`)),
    );

    await project.run('latchkey', ['backup', 'app.backup', '--endpoints', endpoints.join(',')]);
    expect(await (await fetch(`${await restoredNode('app.backup')}/v1/config/app/after`)).json()).toMatchObject({
      value: WRITES,
    });
  });

  it.each([
    [{ LATCHKEY_STORAGE: './missing.js' }, 'no module "./missing.js" was found'],
    [{ LATCHKEY_TRANSPORT: './dist/file-store.js' }, 'does not export a function named createTransport'],
    [{ LATCHKEY_STORAGE_OPTIONS: '{}' }, 'the option "directory" must be a path'],
  ])('stop a node with one line and exit code 2 for %j', async (variables, cause) => {
    const node = project.run('latchkey', ['node', '--config', 'cluster.yaml', '--node-id', 'n1'], variables);
    await expect(node).rejects.toMatchObject({
      code: 2,
      stdout: '',
      stderr: expect.stringMatching(/^latchkey: LATCHKEY_.*\n$/),
    });
    await expect(node).rejects.toThrow(cause);
  });
});

describe('the example counter, against the installed package', () => {
  it('keeps its total through a leader kill, and the killed node catches up', async () => {
    const members = (await freePorts(3)).map((port, node) => `${IDS[node]}=127.0.0.1:${port}`);
    const startCounter = (id: string): Program =>
      start('node', ['dist/counter.js', id, ...members], { PEER_SECRET: 'the secret of this test' });
    const counters = [startCounter('n1'), startCounter('n2'), startCounter('n3')] as const;
    for (const counter of counters) await expect.poll(() => ask(counter, '')).toMatch(/^total 0,/);
    const leader = /^total 100, leader (n\d)/.exec(await ask(counters[0], '100'))?.[1] ?? '';
    expect(IDS).toContain(leader);

    await counters[IDS.indexOf(leader)]?.stop('SIGKILL');
    const survivor = counters[leader === 'n1' ? 1 : 0];
    await expect.poll(() => ask(survivor, '')).toMatch(/^total 100,/);
    for (let write = 1; write <= WRITES; write += 1)
      expect(await ask(survivor, '1')).toContain(`total ${100 + write},`);

    const restarted = startCounter(leader);
    await expect.poll(() => ask(restarted, '')).toContain(`total ${100 + WRITES},`);
    restarted.child.stdin?.end();
    expect((await restarted.ended).code).toBe(0);
  });
});

/** Restores into the example store, named as a package. @returns the URL of a ready node on it */
async function restoredNode(backup: string): Promise<string> {
  const [port, peerPort] = await freePorts(2);
  const [storage, peerUrl, url] = [
    'latchkey-example-plugins/file-store',
    `http://127.0.0.1:${peerPort}`,
    `http://127.0.0.1:${port}`,
  ];
  const options = { LATCHKEY_STORAGE_OPTIONS: '{ "directory": "restored" }' };
  await project.run(
    'latchkey',
    ['restore', backup, `--storage-module=${storage}`, '--cluster-id=new', '--node-id=n1', `--peers=n1=${peerUrl}`],
    options,
  );
  await project.write({
    'new.yaml': JSON.stringify({ clusterId: 'new', storage, nodes: [{ id: 'n1', peerUrl, client: { port } }] }),
  });
  await start('latchkey', ['node', '--config', 'new.yaml', '--node-id', 'n1'], options).printed(/"started"/);
  await expect.poll(async () => (await fetch(`${url}/readyz`)).status).toBe(200);
  return url;
}

function start(...command: Parameters<PackageProject['start']>): Program {
  const started = project.start(...command);
  onTestFinished(async () => void (await started.stop()));
  return started;
}

async function ask(counter: Program, line: string): Promise<string> {
  counter.output = '';
  counter.child.stdin?.write(`${line}\n`);
  return (await counter.printed(/^(total|error).*\n/m))[0];
}
