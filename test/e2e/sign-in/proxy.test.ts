// A node reaches its issuer through an egress proxy.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fetchFromIssuer } from '../../../apps/server/src/settings/trust/issuer-fetch.js';
import { TestIssuer } from '../../support/issuer.js';

type Behaviour = 'tunnel' | 'refuse' | 'hangUp' | 'silent';

/** Names a proxy in the environment. Resolves to the list of the targets that it is asked for. */
async function useProxy(behaviour: Behaviour): Promise<string[]> {
  const targets: string[] = [];
  const proxy = createServer().on('connect', ({ url = '' }, socket) => {
    targets.push(url);
    onTestFinished(() => void socket.destroy());
    socket.on('error', () => undefined);
    if (behaviour === 'hangUp') socket.destroy();
    if (behaviour === 'refuse') socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    if (behaviour !== 'tunnel') return;
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(Number(url.split(':')[1]), '127.0.0.1'), socket, () => undefined);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  for (const name of ['https_proxy', 'http_proxy', 'no_proxy', 'NO_PROXY']) vi.stubEnv(name, undefined);
  for (const name of ['HTTPS_PROXY', 'HTTP_PROXY'])
    vi.stubEnv(name, `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  return targets;
}

const fetchKeys = (url: string, caFile?: unknown): Promise<Response> =>
  fetchFromIssuer({ url, caFile: caFile as string | undefined, bearerFile: undefined }, `${url}/keys`);

it("follows HTTPS_PROXY and NO_PROXY, and checks the issuer's certificate either way", async () => {
  using issuer = await TestIssuer.start();
  const targets = await useProxy('tunnel');
  for (const noProxy of ['', '127.0.0.1']) {
    vi.stubEnv('NO_PROXY', noProxy);
    expect(await (await fetchKeys(issuer.url, issuer.rule()['caFile'])).json()).toEqual({ keys: issuer.published });
    await expect(fetchKeys(issuer.url)).rejects.toThrow('certificate');
    expect(targets).toEqual([new URL(issuer.url).host, new URL(issuer.url).host]);
  }
});

it('sends no plain HTTP through a proxy, which could then replace the keys', async () => {
  const targets = await useProxy('refuse');
  const plain = createServer((_request, response) => response.end('direct'));
  await once(plain.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void plain.close());
  expect(await (await fetchKeys(`http://127.0.0.1:${(plain.address() as AddressInfo).port}`)).text()).toBe('direct');
  expect(targets).toEqual([]);
});

it.each([
  ['refuse', /Proxy response \(403\)/],
  ['hangUp', /closed|ECONNRESET|Proxy/],
  ['silent', /no response within/],
] as const)('fails after one attempt if the proxy is of the kind %s', async (behaviour, message) => {
  using issuer = await TestIssuer.start();
  const targets = await useProxy(behaviour);
  await expect(fetchKeys(issuer.url)).rejects.toThrow(message);
  expect(targets).toHaveLength(1);
});
