// Programs and files as written for 0.2.0. The expected results are those of that release, as `test:release` checks.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as currentSdk from '@latchkey/sdk';
import type { ConfigClient, Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import type { Build } from './program-builds.js';

export const PATIENT = { sessionTtlMs: 60_000, requestTimeoutMs: 60_000 };

const valuesOf = async (config: ConfigClient): Promise<object> =>
  Object.fromEntries((await config.getAll('')).map(({ key, value }) => [key, value]));

export function testPrograms(build: Build): void {
  describe.each([build])('on $version', ({ sdk, cli, node }) => {
    const isCurrent = sdk === currentSdk;
    let cluster: ServerCluster;
    let client: Latchkey;
    beforeAll(async () => {
      const settings = { LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() };
      cluster = await ServerCluster.prepare({ size: 1, storage: 'memory', settings });
      cluster.startNode('n1', node);
      await cluster.leader();
      client = await sdk.connect({ endpoints: cluster.endpoints, ...PATIENT });
    });
    afterAll(async () => {
      await client?.close();
      await cluster[Symbol.asyncDispose]();
    });

    async function outputOf(line: string, ...args: string[]): Promise<string> {
      const { code, stdout, stderr } = await runCli(cluster.endpoints, [...line.split(' '), ...args], cli);
      expect(code, stderr).toBe(0);
      return stdout;
    }

    async function namespaceWith(name: string, values: object): Promise<ConfigClient> {
      await client.config(name).apply(Object.entries(values).map(([key, value]) => ({ key, value })));
      return client.config(name);
    }

    describe('a program of 0.2.0', () => {
      it.each([
        ['app.yaml', '%YAML 1.1\n---\nport: 80\nmode: "0644"\ndebug: true\n', { port: 80, mode: '0644', debug: true }],
        ['app.properties', 'a=1\n#---\n# Database\n#---\nb=2\n', { a: '1', b: '2' }],
      ])('imports %s', async (fileName, text, values) => {
        await client.config(fileName).import(text, { fileName });
        expect(await valuesOf(client.config(fileName))).toEqual(values);
      });

      it('imports and exports names that differ only in case or punctuation', async () => {
        const config = await namespaceWith('proxy', { HTTP_PROXY: 'old' });
        const text = 'HTTP_PROXY=a\nhttp_proxy=b\nlog-level=c\nlog.level=d\n';
        await config.import(text, { format: 'env' });
        expect(await valuesOf(config)).toEqual({
          HTTP_PROXY: 'a',
          http_proxy: 'b',
          'log-level': 'c',
          'log.level': 'd',
        });
        expect(await outputOf('config export proxy --format env')).toBe(text);
      });

      it('runs a command with names that differ only in case', async () => {
        await namespaceWith('exec', { HTTP_PROXY: 'a', http_proxy: 'b' });
        for (const flag of isCurrent ? [' --keep-case', ''] : [' --keep-case'])
          expect(await outputOf(`config exec exec${flag} -- printenv HTTP_PROXY http_proxy`)).toBe('a\nb\n');
      });

      it('runs a command with the settings below a secret, without revealing it', async () => {
        await (await namespaceWith('below', { 'db/host': 'h' })).set('db', 'password', { secret: true });
        expect(await outputOf('config exec below/db/ -- printenv DB_HOST')).toBe('h\n');
      });

      it("runs a command with a setting whose variable name an object's field also has", async () => {
        await namespaceWith('clash', { db: { 'max-size': 1 }, 'db/max_size': 2 });
        expect(await outputOf('config exec clash/db/ -- printenv DB_MAX_SIZE')).toBe('2\n');
      });

      it('stores a change that is mostly empty lists', async () => {
        const changes = ['a', 'b', 'c'].map((key) => ({ key, value: Array.from({ length: 130_000 }, () => []) }));
        const url = `${cluster.url('n1')}/v1/config/dense/-/changes`;
        const response = await fetch(url, { method: 'POST', body: JSON.stringify({ changes }) });
        expect(await response.json()).toMatchObject({ changed: 3 });
      });

      it('restores into a data directory although it passes a database URL', async () => {
        const [file, data] = [join(scratchDirectory(), 'backup'), join(scratchDirectory(), 'data')];
        await outputOf('backup', file);
        const unused = `--database-url=postgres://127.0.0.1:${cluster.clientPort('n1')}/unused`;
        expect(await outputOf('restore --storage embedded --nodes 1', unused, '--data-dir', data, file)).toContain(
          data,
        );
      });
    });

    describe('the way back in the upgrade guide', () => {
      it('exports the stored names, which import to the same keys', async () => {
        const values = { apiKey: 'a', 'limits/max': 1, 'log-level': 'c' };
        const config = await namespaceWith('names', values);
        const text = await outputOf(`config export names --format env${isCurrent ? ' --names stored' : ''}`);
        expect(text).toBe('LIMITS_MAX=1\napiKey=a\nlog-level=c\n');
        const url = `${cluster.url('n1')}/v1/config/names/-/export?format=env${isCurrent ? '&names=stored' : ''}`;
        expect(await (await fetch(url)).json()).toMatchObject({ text });
        await config.import(text, { format: 'env', prune: true });
        expect(await valuesOf(config)).toEqual(values);
      });

      it('imports a name as a key of its own once that key exists', async () => {
        const config = await namespaceWith('own', { 'log-level': 'a', ...(isCurrent && { LOG_LEVEL: '' }) });
        await config.import('LOG_LEVEL=b', { format: 'env' });
        expect(await valuesOf(config)).toEqual({ 'log-level': 'a', LOG_LEVEL: 'b' });
      });

      it('hides a section of an earlier layer behind null', async () => {
        await namespaceWith('base', { 'db/host': 'h' });
        await namespaceWith('hide', { db: {} });
        await namespaceWith('top', { db: null });
        using live = await client.layers(isCurrent ? ['base', 'hide', 'top'] : ['base', 'top']).live('');
        expect(live.value).toEqual({ db: null });
      });

      it('removes a section in a later YAML document', async () => {
        const text = `db: {host: h}\n---\ndb:${isCurrent ? ' null' : ''}\n`;
        await client.config('documents').import(text, { format: 'yaml', documents: [1, 2] });
        expect(await valuesOf(client.config('documents'))).toEqual({ db: null });
      });
    });
  });
}
