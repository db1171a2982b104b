import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { launchChromium } from '../../support/launch-chromium.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { LONG_MS, PATIENT, StockClient } from './stock-client.js';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');

let cluster: ServerCluster;
let pagePort: number | undefined;
beforeAll(async () => {
  [pagePort] = await freePorts(1);
  cluster = await ServerCluster.start({
    storage: 'memory',
    settings: { LATCHKEY_ALLOWED_ORIGINS: `http://listed.test:${pagePort}` },
  });
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** A page that runs the samples of the manual as they are printed. */
async function serveSamples(nodeUrl: string): Promise<void> {
  const samples = [...read('docs/reference/socket-io.md').matchAll(/```js [^\n]*\n(.*?)```/gs)]
    .map(([, code]) => code)
    .join('\n');
  const page = `<script type="importmap">{"imports": {"socket.io-client": "/client.js"}}</script>
    <script type="module">${samples.replace('http://localhost:7301', nodeUrl)}; window.sample = { settings, socket };</script>`;
  const server = createServer(({ url }, response) => {
    if (url === '/client.js')
      response
        .setHeader('content-type', 'text/javascript')
        .end(read('node_modules/socket.io-client/dist/socket.io.esm.min.js'));
    else response.setHeader('content-type', 'text/html').end(page);
  });
  await once(server.listen(pagePort, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
}

describe('in Chromium', { tags: ['chromium'] }, () => {
  it('the samples work from a listed origin, across a reconnect, and from no other', async () => {
    const url = cluster.url(await cluster.follower());
    await serveSamples(url);
    await using browser = await launchChromium();
    const page = await browser.newPage();
    const put = `fetch('${url}/v1/config/payments/limit', { method: 'PUT', body: '{"value": 7}' }).then(({ status }) => status)`;
    await page.goto(`http://listed.test:${pagePort}`);
    await page.waitForFunction(
      `window.sample?.settings.get('limit') === 100 && sample.socket.io.engine.transport.name === 'websocket'`,
    );
    expect(await page.evaluate(`sample.socket.io.engine.close(); ${put}`)).toBe(200);
    await page.waitForFunction(`sample.settings.get('limit') === 7`);

    await page.goto(`http://other.test:${pagePort}`);
    await expect(page.evaluate(put)).rejects.toThrow('Failed to fetch');
    const refusal = await page.evaluate(`import('/client.js').then(({ io }) => new Promise((resolve) =>
      io('${url}', { transports: ['websocket'] }).on('connect', resolve).on('connect_error', ({ message }) => resolve(message))))`);
    expect(refusal).toContain('LATCHKEY_ALLOWED_ORIGINS');

    await page.goto(`${url}/docs`);
    await page.getByText('Check that the process runs').click();
    await page.getByRole('button', { name: 'Try it out' }).click();
    await page.getByRole('button', { name: 'Execute' }).click();
    expect(await page.locator('.request-url pre').textContent()).toBe(`${url}/healthz`);
  });
});

describe('a client of a cluster that loses its nodes', () => {
  it(
    'leaves the queue, resumes elsewhere, learns of a lost majority, and notices a new cluster',
    { tags: ['posix'] },
    async () => {
      const [first, second] = [
        await StockClient.connect(cluster.url('n1')),
        await StockClient.connect(cluster.url('n2')),
      ];
      const [name, namespace] = ['job', 'app'];
      await second.call('lock:acquire', { name, lease: await second.lease() });
      first.socket.emit('lock:acquire', { name, lease: await first.lease(), waitMs: LONG_MS });
      await expect.poll(() => second.call('lock:get', { name }), PATIENT).toMatchObject({ queue: [{}] });
      await first.call('config:watch', { namespace });
      const { revision, historyId } = first.events('config:changes')[0] ?? {};
      const resume = { namespace, fromRevision: Number(revision) + 1, historyId };

      expect(await cluster.stop('n1')).toBe(0);
      await expect.poll(() => second.call('lock:get', { name }), PATIENT).toMatchObject({ queue: [] });
      await second.call('config:set', { namespace, key: 'a', value: 1 });
      await second.call('config:watch', resume);
      await second.expectChanges([{ value: 1 }]);

      await cluster.kill('n3');
      await second.expectEvents('watch:ended', [{ error: { code: 'UNAVAILABLE', retry: 'safe' } }]);

      await cluster.kill('n2');
      for (const id of cluster.ids) cluster.startNode(id);
      await cluster.leader();
      // Past the old revision, so that only the history id can tell the clusters apart.
      for (let value = 0; value <= resume.fromRevision; value += 1)
        await callNode(cluster.url('n1'), 'PUT', '/v1/config/app/b', { value });
      await first.call('config:watch', resume);
      await first.expectEvents('config:reset', [{ reason: 'historyChanged', entries: [{ key: 'b' }] }]);
    },
  );
});
