import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { diagnose } from '../../../apps/cli/src/doctor/diagnose.js';
import { collectEvidence } from '../../../apps/cli/src/doctor/evidence.js';
import { createMemoryStores } from '../../../apps/server/src/adapters/stock-adapters.js';
import { LogStoreError } from '@latchkey/replica';
import type { Stores } from '@latchkey/node-service';
import { readSettings } from '../../../apps/server/src/settings/read-settings.js';
import { TestAuthority, tlsVariables } from '../../support/certificates.js';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { start } from '../tls/in-process-node.js';
import { awkwardDirectory } from '../../support/scratch.js';

const evidenceOf = (url: string) => collectEvidence({ endpoints: [url], timeoutMs: 30_000 });
const findingsOf = async (url: string) =>
  diagnose(await evidenceOf(url))
    .findings.map(({ severity, check, message }) => `${severity} ${check} ${message}`)
    .join('\n');

async function storageWith(change: (stores: Stores) => Stores) {
  const stores = change(await createMemoryStores());
  return { storage: readSettings({}, { storage: () => stores }).storage };
}

describe('latchkey doctor', () => {
  it('finds different encryption keys before any secret exists, but not a rotation in progress', async () => {
    const [old, next] = [newEncryptionKey('old'), newEncryptionKey('next')];
    await using cluster = await ServerCluster.prepare({ size: 4, storage: 'memory' });
    const keys = { n1: `${old},${next}`, n2: `${next},${old}`, n3: `${old},${newEncryptionKey('next')}`, n4: '' };
    for (const [id, list] of Object.entries(keys))
      cluster.startNode(id, { settings: { LATCHKEY_ENCRYPTION_KEYS: list } });
    await cluster.leader();
    const through = 'it cannot decrypt secrets that are written through';
    await expect
      .poll(async () => (await findingsOf(cluster.url('n1'))).match(/(?<=^error secrets ).*/gm)?.sort())
      .toEqual([
        `n3: ${through} n2: it has a different encryption key named "next"`,
        `n4: ${through} n1: it lacks the encryption key "old"`,
        `n4: ${through} n2: it lacks the encryption key "next"`,
        `n4: ${through} n3: it lacks the encryption key "old"`,
      ]);

    await cluster.settled();
    const evidence = await evidenceOf(cluster.url('n1'));
    const withN2 = (change: object) =>
      diagnose({
        ...evidence,
        nodes: evidence.nodes.map((node) => ({
          ...node,
          notReady: null,
          status: { ...node.status, appliedIndex: 9, stateHash: 'aa', ...(node.status.nodeId === 'n2' && change) },
        })),
      }).findings.filter(({ message }) => message.includes('state hashes'));
    expect(withN2({ stateHash: 'bb' })).toMatchObject([
      { severity: 'error', message: expect.stringContaining('n2 has bb') },
    ]);
    expect(withN2({ stateHash: 'bb', appliedIndex: 8 })).toEqual([]);
  });

  it('finds a key file that is deleted, emptied or replaced while the node runs', async (test) => {
    const file = join(awkwardDirectory(), 'keys');
    const key = newEncryptionKey('k1');
    writeFileSync(file, key);
    const { url } = await start(test, { LATCHKEY_ENCRYPTION_KEYS_FILE: file });
    const secrets = () => expect.poll(async () => /^error secrets .*/m.exec(await findingsOf(url))?.[0] ?? '');
    rmSync(file);
    await secrets().toContain('has its encryption keys only in memory');
    writeFileSync(file, '');
    await secrets().toContain('has no key');
    writeFileSync(file, newEncryptionKey('k1'));
    await secrets().toContain('no longer holds the encryption key "k1"');
    writeFileSync(file, `${newEncryptionKey('k2')}\n${key}`);
    await secrets().toBe('');
  });

  it('finds TLS files that the node could not reload', async (test) => {
    const authority = await TestAuthority.create();
    test.onTestFinished(() => authority.remove());
    const files = await authority.node();
    const { url } = await start(test, tlsVariables('CLIENT', files, 'optional'));
    writeFileSync(files.keyFile, (await authority.node()).key);
    await expect
      .poll(() => findingsOf(url.replace('https', 'http')))
      .toMatch(/warning certificates n1: its TLS files are invalid.*is not the key/);
  });

  it('and status name a node that lost its data, when that leaves no majority', async () => {
    await using cluster = await ServerCluster.start({ storage: 'memory' });
    await cluster.settled();
    await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
    cluster.startNode('n2');
    for (const command of ['status', 'doctor'])
      await expect
        .poll(async () => Object.values(await runCli(cluster.endpoints, [command])).join())
        .toContain('n2 lost data and cannot vote');
  });

  it('finds a corrupt store', async (test) => {
    const verify = () => ({
      [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(new LogStoreError('corrupt', 'bad')) }),
    });
    const storage = await storageWith((stores) => ({ ...stores, verifier: { verify } }));
    const { url } = await start(test, {}, { ...storage, verifyIntervalMs: 100 });
    await expect.poll(() => findingsOf(url)).toContain('error disk n1: a scrub found its store corrupt');
  });

  it.for([0, 1])('finds damage that a backup met after %i pages, and warns before a stop', async (goodPages, test) => {
    const storage = await storageWith((stores) => {
      const open = stores.checkpoints.openView.bind(stores.checkpoints);
      stores.checkpoints.openView = async () => {
        const view = await open();
        if (view === null) return null;
        let pages = 0;
        const nextPage = (maxBytes: number) =>
          pages++ < goodPages ? view.nextPage(maxBytes) : Promise.reject(new LogStoreError('corrupt', 'bad'));
        return { meta: view.meta, nextPage, close: () => view.close() };
      };
      return stores;
    });
    const { url } = await start(test, {}, { ...storage, verifyIntervalMs: 0 });
    expect((await runCli([url], ['wait-safe-to-stop'])).stdout).not.toContain('corrupt');
    expect((await runCli([url], ['backup', join(awkwardDirectory(), 'b')])).code).not.toBe(0);
    expect(await findingsOf(url)).toContain('error disk n1: a read found its store corrupt');
    expect(await runCli([url], ['wait-safe-to-stop'])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('its store is corrupt'),
    });
  });

  it('drops the finding of a read only after a whole later scrub has passed', async (test) => {
    const passes: ((error?: Error) => void)[] = [];
    const next = () =>
      new Promise<IteratorReturnResult<undefined>>((resolve, reject) =>
        passes.push((error) => (error ? reject(error) : resolve({ done: true, value: undefined }))),
      );
    const storage = await storageWith((stores) => {
      const open = stores.checkpoints.openView.bind(stores.checkpoints);
      stores.checkpoints.openView = async () => {
        const view = await open();
        const nextPage = () => Promise.reject(new LogStoreError('corrupt', 'bad'));
        return view && { meta: view.meta, nextPage, close: () => view.close() };
      };
      return { ...stores, verifier: { verify: () => ({ [Symbol.asyncIterator]: () => ({ next }) }) } };
    });
    const { url } = await start(test, {}, { ...storage, verifyIntervalMs: 100 });
    const findingsAfterPass = async (error?: Error) => {
      passes.pop()?.(error);
      await expect.poll(() => passes).toHaveLength(1);
      return findingsOf(url);
    };
    await findingsAfterPass();
    for (const round of ['first', 'second']) {
      expect((await runCli([url], ['backup', join(awkwardDirectory(), 'b')])).code, round).not.toBe(0);
      expect(await findingsAfterPass(), round).toContain('a read found its store corrupt');
      expect(await findingsAfterPass(new LogStoreError('unavailable', 'down')), round).toContain('store corrupt');
      expect(await findingsAfterPass(), round).not.toContain('corrupt');
    }
  });

  it('does not pass a store that it could not test', async (test) => {
    const storage = await storageWith((stores) => ({
      ...stores,
      identity: Object.assign(stores.identity, { testWrite: undefined }),
    }));
    const { url } = await start(test, {}, storage);
    const { code, stdout } = await runCli([url], ['doctor']);
    expect(stdout).toMatch(/^UNKNOWN +disk +not checked on n1$[^]*Not checked on every member: disk\.$/m);
    expect(code).toBe(0);
  });
});
