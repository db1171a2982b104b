// @module-tag linux
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { StatusResult } from '@latchkey/contracts';
import { runProcess } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program, type Variables } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { CHART } from './chart.js';

const MAX_CONNECTIONS = 20;
const SPARE_CONNECTIONS = 256;
const HOOK = readFileSync(join(CHART, 'files/pre-stop.mjs'), 'utf8');

let cluster: ServerCluster;
beforeAll(async () => {
  const settings = { LATCHKEY_MAX_CONNECTIONS: String(MAX_CONNECTIONS), LATCHKEY_LOG_LEVEL: 'info' };
  cluster = await ServerCluster.start({ storage: 'embedded', settings });
  await cluster.kill('n3');
  await cluster.leader();
  // The test's own idle connections would free their slots in the middle of a case.
  await cluster.stop('n1');
  cluster.forgetOutput();
  cluster.startNode('n1');
  await waitFor(
    'n1 to rejoin',
    async () => (await runProcess(['kv', 'put', 'k', 'v', '--endpoints', cluster.url('n1')])).code === 0 || null,
    60_000,
  );
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** The hook of a pod whose Kubernetes API is down. It logs to stderr. */
async function startHook(id: string, variables: Variables = {}): Promise<Program> {
  const accountDirectory = scratchDirectory();
  for (const name of ['ca.crt', 'token']) writeFileSync(join(accountDirectory, name), 'unused');
  const [port] = await freePorts(1);
  // The hook takes its ordinal from the pod's name, whereas the command needs the node's id.
  const source = HOOK.replace("id.split('-').at(-1)", String(cluster.ids.indexOf(id)));
  const options = { endpoints: cluster.ids.map((each) => cluster.url(each)), accountDirectory, logFile: '' };
  const api = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(port) };
  const env = { PATH: process.env['PATH'], LATCHKEY_NODE_ID: id, ...api, ...variables };
  const hook = Program.node(['--input-type=module', '--eval', source, JSON.stringify(options)], {
    env,
    detached: true,
  });
  // With the command that it runs.
  onTestFinished(() => void (hook.runs && process.kill(-Number(hook.child.pid), 'SIGKILL')));
  return hook;
}

/** Reconnects like a fleet of clients, so that a slot which becomes free is taken again. */
async function occupy(id: string, count: number): Promise<void> {
  const sockets = new Set<Socket>();
  const open = (): Socket => {
    const socket = connect(cluster.clientPort(id), '127.0.0.1').on('error', () => {});
    sockets.add(socket);
    return socket.resume().on('close', () => setTimeout(() => sockets.delete(socket) && open(), 10));
  };
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    sockets.clear();
  });
  await Promise.all(Array.from({ length: count }, () => once(open(), 'connect')));
}

it('gets a verdict from a node at its connection limit', async () => {
  await occupy('n1', MAX_CONNECTIONS);
  const ended = await runProcess(['wait-safe-to-stop', '--timeout', '3s', '--endpoints', cluster.url('n1')]);
  expect(ended).toMatchObject({ code: 1, stderr: expect.stringContaining('still needed: n3 is not connected') });
});

it('keeps a needed node that accepts no connection at all', async () => {
  await occupy('n1', MAX_CONNECTIONS + SPARE_CONNECTIONS);
  const hook = await startHook('n1');
  await expect.poll(() => hook.stderr).toMatch(/"waiting to stop".*n1 does not respond/);
});

it('keeps a needed node if the command cannot start', async () => {
  const hook = await startHook('n1', { PATH: scratchDirectory() });
  await expect.poll(() => hook.stderr).toMatch(/"waiting to stop".*ENOENT/);
});

it('does not take an API that is down for an uninstall, and releases only a node that does not run', async () => {
  const hooks = [await startHook('n1'), await startHook('n2')];
  await expect.poll(() => cluster.output('n2')).toContain('n3 is not connected');
  expect(await (await startHook('n3')).ended).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('does not run'),
  });
  expect(hooks.map(({ runs }) => runs)).toEqual([true, true]);
});

it('never reports a lost majority while a paused peer is connected', async () => {
  const nodeId = await cluster.leader();
  cluster.pauseNode(nodeId === 'n1' ? 'n2' : 'n1');
  const request = { method: 'POST', body: '{"shutdown":true}' };
  const ask = async () => (await fetch(`${cluster.url(nodeId)}/v1/safe-to-stop`, request)).json();
  await expect.poll(ask).toMatchObject({ reason: 'the cluster has already lost its majority' });
  const { members } = (await (await fetch(`${cluster.url(nodeId)}/v1/status`)).json()) as StatusResult;
  expect(members.filter(({ connected }) => connected)).toMatchObject([{ id: nodeId }]);
});
