import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { run, start } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const TOKEN = 'the-bootstrap-token-of-the-stop-test';
const PEER_SECRET = { LATCHKEY_PEER_SECRET: 'a secret of the tests' };

describe('latchkey wait-safe-to-stop', () => {
  let cluster: ServerCluster;
  const endpoints = () => ({ LATCHKEY_ENDPOINTS: cluster.endpoints.join(',') });
  const inNode = (id: string) => ({ ...endpoints(), ...PEER_SECRET, LATCHKEY_NODE_ID: id });
  const wait = (id: string, ...flags: string[]) => start(['wait-safe-to-stop', ...flags], inNode(id));
  const logs = (id: string, text: string) => expect.poll(() => cluster.output(id)).toContain(text);

  async function restart(...ids: string[]) {
    await Promise.all(ids.map((id) => cluster.stop(id)));
    for (const id of ids) cluster.startNode(id);
    for (const id of ids) await waitFor(id, async () => (await fetch(`${cluster.url(id)}/readyz`)).ok || null, 60_000);
  }

  beforeAll(async () => {
    cluster = await ServerCluster.prepare({
      storage: 'embedded',
      settings: { LATCHKEY_BOOTSTRAP_TOKEN: TOKEN, LATCHKEY_LOG_LEVEL: 'info' },
    });
    await restart(...cluster.ids);
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  it('needs the peer secret or an administrator, and a node that it can identify', async () => {
    const admin = { ...endpoints(), LATCHKEY_TOKEN: TOKEN };
    await run(['role', 'create', 'none'], admin);
    const { token } = JSON.parse((await run(['token', 'create', 'app', '--role', 'none', '--json'], admin)).stdout);
    const codeOf = async (variables: object, ...flags: string[]) =>
      (await run(['wait-safe-to-stop', ...flags], { ...endpoints(), ...variables })).code;
    expect(await codeOf({ LATCHKEY_PEER_SECRET: 'another secret altogether' }, '--node-id', 'n1')).toBe(8);
    expect(await codeOf({ LATCHKEY_TOKEN: token }, '--node-id', 'n1')).toBe(9);
    expect(await codeOf(admin)).toBe(2);
    const unknown = await run(['wait-safe-to-stop', '--node-id', 'n9'], admin);
    expect([unknown.code, unknown.stderr]).toEqual([2, 'latchkey: the endpoints lead to n1, n2, n3, but not to n9\n']);
    const { stdout } = await run(['wait-safe-to-stop', '--node-id', 'n3', '--json'], admin);
    expect(JSON.parse(stdout)).toEqual({ nodeId: 'n3', safe: true, reason: 'n1, n2 have a majority without it' });
  });

  it('does not count on a node that may stop, until it has started again', async () => {
    const limited = await wait('n1', '--timeout', '3s').ended;
    expect(limited).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('n1 is still needed: n3 is about to stop'),
    });
    const waiting = wait('n1');
    await cluster.stop('n3');
    await logs('n1', 'n3 is not connected');
    expect(waiting.runs).toBe(true);
    await restart('n3');
    expect(await waiting.ended).toMatchObject({ code: 0, stdout: 'n1 may stop: n2, n3 have a majority without it\n' });
    await restart('n1');
  });

  it('lets one of three nodes that ask together go at a time', async () => {
    const waits = new Map(cluster.ids.map((id) => [id, wait(id)]));
    while (waits.size > 0) {
      cluster.forgetOutput();
      const id = await Promise.race([...waits].map(async ([each, { ended }]) => (await ended, each)));
      expect((await waits.get(id)?.ended)?.code).toBe(0);
      waits.delete(id);
      await cluster.stop(id);
      for (const other of waits.keys()) await logs(other, `${id} is not connected`);
      expect([...waits.values()].filter(({ runs }) => !runs)).toEqual([]);
      await restart(id);
    }
  });

  it('exits with 3 for a node that does not run', async () => {
    const variables = inNode('n1');
    await cluster.stop('n1');
    const ended = await run(['wait-safe-to-stop'], variables);
    expect(ended).toMatchObject({
      code: 3,
      stderr: expect.stringMatching(/^n1 does not respond.*trying again\nlatchkey: n1 does not respond/),
    });
  });

  it('does not take a wait that has timed out for a stop', async () => {
    for (const id of ['n2', 'n3'])
      expect(await wait(id, '--timeout', '3s').ended).toMatchObject({ code: 1, stdout: '' });
  });

  it('does not hold up a stop of the whole cluster', async () => {
    const ended = await Promise.all([wait('n2', '--shutdown').ended, wait('n3', '--shutdown').ended]);
    expect(ended.map(({ stdout }) => stdout)).toEqual(
      ['n2', 'n3'].map((id) => `${id} may stop: all voters that run are being stopped\n`),
    );
  });

  it('does not wait once the majority is lost', async () => {
    await cluster.stop('n2');
    const { stdout, stderr } = await wait('n3').ended;
    expect(stderr).toContain('do not erase its store');
    expect(stdout).toBe('n3 may stop: the cluster has already lost its majority\n');
  });

  it('needs the peer secret for a node that has started without a majority, and cannot check a token', async () => {
    await cluster.stop('n3');
    cluster.startNode('n3');
    await waitFor('n3', async () => (await fetch(`${cluster.url('n3')}/healthz`)).ok || null, 60_000);
    const withToken = await run(['wait-safe-to-stop', '--endpoints', cluster.url('n3')], { LATCHKEY_TOKEN: TOKEN });
    expect(withToken).toMatchObject({ code: 3, stderr: expect.stringContaining('cannot give a verdict: no leader') });
    expect((await wait('n3').ended).code).toBe(0);
  });
});
