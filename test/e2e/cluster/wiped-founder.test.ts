import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { run } from '../../support/cli.js';
import { callCli } from '../../support/in-process-cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const JOINERS = ['n2', 'n3'];

describe('a node that created its cluster alone, and whose settings name no other', () => {
  let cluster: ServerCluster;
  const latchkey = (id: string, ...words: string[]) => callCli([cluster.url(id)], words);
  const startOn = (directory: string): void => cluster.startNode('n1', { settings: { LATCHKEY_DATA_DIR: directory } });
  const startWiped = (): void => startOn(scratchDirectory());
  const ready = (id: string): Promise<true> =>
    waitFor(`${id} to be ready`, async () => (await fetch(`${cluster.url(id)}/readyz`)).ok || null);
  const allVote = (): Promise<true> =>
    waitFor('three voters', async () => {
      const { body } = await callNode(cluster.url('n2'), 'GET', '/v1/members');
      return JSON.stringify(body).match(/"role":"voter"/g)?.length === 3 || null;
    });

  beforeAll(async () => {
    cluster = await ServerCluster.start({ size: 1, storage: 'embedded' });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  it('is not stopped by a node with another secret, or by one that waits to be added', async () => {
    for (const id of JOINERS) await cluster.addNode(id, ['n1']);
    await cluster.kill('n1');
    cluster.startNode('n2');
    cluster.startNode('n3', { settings: { LATCHKEY_PEER_SECRET: 'the secret of a stranger' } });
    startWiped();
    await waitFor('the refusal', async () => cluster.output('n1').includes('has a different secret') || null);
    await ready('n1');
    await cluster.kill('n3');
    cluster.startNode('n3');
    for (const id of JOINERS) {
      expect(await latchkey('n1', 'member', 'add', id, cluster.peerUrl(id))).toMatchObject({ code: 0 });
      await ready(id);
      expect(await latchkey('n1', 'member', 'promote', id)).toMatchObject({ code: 0 });
    }
    expect(await latchkey('n1', 'kv', 'put', 'held', 'by a client')).toMatchObject({ code: 0 });
  });

  it('rejoins the grown cluster after losing its store', async () => {
    await cluster.kill('n1');
    cluster.forgetOutput();
    startWiped();
    await ready('n1');
    expect((await latchkey('n1', 'kv', 'get', 'held')).stdout).toContain('by a client');
    await allVote();
  });

  it('exits when a member gets through only after it has created a second cluster', { tags: ['posix'] }, async () => {
    await cluster.settled();
    for (const id of JOINERS) cluster.pauseNode(id);
    await cluster.kill('n1');
    const second = scratchDirectory();
    startOn(second);
    await ready('n1');
    await latchkey('n1', 'kv', 'put', 'held', 'twice');
    for (const id of JOINERS) cluster.resumeNode(id);
    expect(await cluster.ended('n1')).toBe(4);
    expect(cluster.output('n1')).toMatch(/second cluster.*start this node on an empty store/);

    // Also while no member can tell it again.
    for (const id of JOINERS) cluster.pauseNode(id);
    cluster.forgetOutput();
    startOn(second);
    const outcome = await waitFor('n1 to end or serve', async () => {
      if (!cluster.runningIds.includes('n1')) return cluster.ended('n1');
      return (await fetch(`${cluster.url('n1')}/readyz`)).ok ? 'serves' : null;
    });
    expect(outcome).toBe(4);
    expect(cluster.output('n1')).toMatch(/second cluster.*--from-store/);
    for (const id of JOINERS) cluster.resumeNode(id);

    const [file, restored] = [join(scratchDirectory(), 'backup'), scratchDirectory()];
    expect(await run(['backup', file, '--from-store', '--data-dir', second])).toMatchObject({ code: 0 });
    const target = ['--storage', 'embedded', '--data-dir', restored, '--cluster-id', 'kept', '--node-id', 'n1'];
    const peers = ['--peers', `n1=${cluster.peerUrl('n1')}`];
    expect(await run(['restore', file, ...target, ...peers])).toMatchObject({ code: 0 });
    cluster.startNode('n1', { settings: { LATCHKEY_DATA_DIR: restored, LATCHKEY_CLUSTER_ID: 'kept' } });
    await ready('n1');
    expect((await latchkey('n1', 'kv', 'get', 'held')).stdout).toContain('twice');
    await cluster.kill('n1');

    startWiped();
    await ready('n1');
    expect((await latchkey('n1', 'kv', 'get', 'held')).stdout).toContain('by a client');
  });

  it('exits too if the members know it only as a learner, whose store may change', { tags: ['posix'] }, async () => {
    await allVote();
    await cluster.kill('n1');
    await waitFor('the removal', async () => (await latchkey('n2', 'member', 'remove', 'n1')).code === 0 || null);
    expect(await latchkey('n2', 'member', 'add', 'n1', cluster.peerUrl('n1'))).toMatchObject({ code: 0 });
    await cluster.settled();
    for (const id of JOINERS) cluster.pauseNode(id);
    cluster.forgetOutput();
    startWiped();
    await ready('n1');
    for (const id of JOINERS) cluster.resumeNode(id);
    expect(await cluster.ended('n1')).toBe(4);
    expect(cluster.output('n1')).toContain('second cluster');
  });

  it('exits as such a learner also if it has restarted since', { tags: ['posix'] }, async () => {
    for (const id of JOINERS) cluster.pauseNode(id);
    const second = scratchDirectory();
    startOn(second);
    await ready('n1');
    expect(await latchkey('n1', 'kv', 'put', 'held', 'twice')).toMatchObject({ code: 0 });
    await cluster.kill('n1');
    cluster.forgetOutput();
    startOn(second);
    await ready('n1');
    for (const id of JOINERS) cluster.resumeNode(id);
    expect(await cluster.ended('n1')).toBe(4);
    expect(cluster.output('n1')).toContain('second cluster');
  });
});
