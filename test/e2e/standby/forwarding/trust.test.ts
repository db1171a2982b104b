import { once } from 'node:events';
import { Agent } from 'node:http';
import { connect as connectTcp, type AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import { afterAll, describe, it, type TestContext } from 'vitest';
import type { Contact } from '@latchkey/replica';
import { connect } from '@latchkey/sdk';
import { SPARE_CONNECTIONS } from '../../../../apps/server/src/connections/limits/connection-limit.js';
import { EXPIRED, TestAuthority, tlsVariables } from '../../../support/certificates.js';
import { loopbackServer, TcpProxy } from '../../../support/tcp-proxy.js';
import { Fronts, OWN_METRICS, type TestFront } from './fronts.js';
import { exchange } from './raw-http.js';

const TOKEN = 'a-bootstrap-token-of-sufficient-length-0123456789';
const SECURED = { LATCHKEY_BOOTSTRAP_TOKEN: TOKEN };
const headers = { authorization: `Bearer ${TOKEN}` };
const authority = await TestAuthority.create();
const own = await authority.node();
const { ca } = authority;
afterAll(() => authority.remove());

class RecordingProxy extends TcpProxy {
  recorded = '';

  static override async to(port: number): Promise<RecordingProxy> {
    return new RecordingProxy(await loopbackServer(), port);
  }

  protected override filter(): (side: unknown, bytes: Buffer) => boolean {
    return (_side, bytes) => (this.recorded += bytes.toString('latin1')) !== '';
  }
}

/** Repeats the order as the election does, and returns the one warning. */
async function warningOf(
  { expect }: TestContext,
  { front, log }: TestFront,
  target: Contact,
): Promise<string | undefined> {
  const warnings = (): string[] => {
    front.forward(target);
    return log.filter((line) => line.includes('cannot reach the active process'));
  };
  await expect.poll(warnings).toHaveLength(1);
  expect([warnings().length, front.reachesTarget, front.isReady]).toEqual([1, false, false]);
  return warnings()[0];
}

describe.concurrent('what a client may do through a standby', () => {
  it('is decided by its token or certificate, is audited, and travels encrypted', async (test) => {
    const fronts = new Fronts(test);
    const variables = { ...SECURED, ...tlsVariables('CLIENT', own) };
    const [active, { url, ...standby }] = [await fronts.open(variables), await fronts.open(variables)];
    await active.serve();
    await using proxy = await RecordingProxy.to(active.port);
    await standby.follow({ ...active.front.contact, addresses: [`127.0.0.1:${proxy.port}`] });
    const mapping = JSON.stringify({ subject: 'CN=billing', identity: 'billing', roles: ['admin'] });
    await test.expect
      .poll(() => exchange(`${url}/v1/auth/certificates`, { ca, method: 'PUT', headers }, mapping))
      .toMatchObject({ status: 200 });
    const billing = await authority.client('billing');
    const callers = [
      { ca, headers },
      billing,
      { ca },
      await authority.client('other'),
      await authority.client('billing', EXPIRED),
    ];
    for (const address of [active.url, url].flatMap((base) => [`${base}/v1/status`, `${base}/metrics`])) {
      const answers = await Promise.all(callers.map((caller) => exchange(address, caller)));
      test.expect(answers.map(({ status }) => status)).toEqual([200, 200, 401, 401, 401]);
    }
    test.expect((await exchange(`${url}/metrics`, billing)).body).toBe(OWN_METRICS);
    test.expect((await exchange(`${url}/readyz`, { ca })).status).toBe(200);
    await exchange(`${url}/v1/auth/roles`, { ...billing, method: 'POST' }, '{"name":"readers"}');
    test.expect((await exchange(`${active.url}/v1/audit?identity=billing`, billing)).body).toContain('readers');
    await using client = await connect({
      endpoints: [url],
      tls: { ca, cert: billing.cert, key: billing.key },
      requestTimeoutMs: 60_000,
    });
    await client.kv.put('a', 'confidential');
    test.expect(proxy.recorded).toContain(standby.front.contact.publicKey);
    test.expect(proxy.recorded).not.toMatch(/confidential|billing|Bearer|HTTP\//);
  });

  it.for([
    ['optional', [200, 200, 200]],
    ['required', [400, 200, 200]],
    ['mutual', [400, 401, 200]],
  ] as const)('is limited by the TLS mode %s of either process', async ([mode, expected], test) => {
    const fronts = new Fronts(test);
    const strict = await fronts.open(tlsVariables('CLIENT', own, mode));
    const lenient = await fronts.open(tlsVariables('CLIENT', own, 'optional'));
    for (const [active, standby] of [
      [strict, lenient],
      [lenient, strict],
    ] as const) {
      await active.serve();
      await standby.follow(active.front.contact);
      const url = `${standby.url}/v1/status`;
      const answers = [
        await exchange(url.replace('https', 'http')),
        await exchange(url, { ca }),
        await exchange(url, await authority.client('a')),
      ];
      test.expect(answers.map(({ status }) => status)).toEqual(expected);
    }
  });

  it.for([
    ['LATCHKEY_MAX_CONNECTIONS', 503],
    ['LATCHKEY_IDENTITY_MAX_CONNECTIONS', 429],
  ] as const)('counts against %s of the active process', async ([variable, refusal], test) => {
    const { active, standby } = await new Fronts(test).pair({ ...SECURED, [variable]: '1' });
    const agent = new Agent({ keepAlive: true });
    const read = async ({ url }: TestFront, options = {}): Promise<unknown> =>
      (await exchange(`${url}/v1/kv?prefix=`, { headers, ...options })).status;
    // A node that is still installing the token serves a request, but does not keep its connection.
    const readTwice = async (): Promise<unknown> => [await read(standby, { agent }), await read(standby, { agent })];
    await test.expect.poll(readTwice).toEqual([200, 200]);
    test
      .expect([await read(active), await read(standby), await read(standby, { agent })])
      .toEqual([refusal, refusal, 200]);
    agent.destroy();
    await test.expect.poll(() => read(active)).toBe(200);
  });

  it('is not prevented by connections that only probe the standby', async (test) => {
    const { standby } = await new Fronts(test).pair({ LATCHKEY_MAX_CONNECTIONS: '1' });
    for (let count = 0; count <= SPARE_CONNECTIONS; count += 1) {
      const socket = connectTcp(standby.port, '127.0.0.1');
      socket.write('GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n');
      await once(socket, 'data');
    }
    test.expect(await standby.call('GET', '/v1/status')).toMatchObject({ status: 200 });
  });

  it("includes a page under the name of the standby's machine", async (test) => {
    const fronts = new Fronts(test);
    const [active, standby] = [await fronts.open(), await fronts.open({}, { peerHost: 'second.example' })];
    await active.serve();
    await standby.follow(active.front.contact);
    const browse = async (host: string): Promise<unknown> =>
      (await exchange(`${standby.url}/v1/status`, { headers: { host, 'user-agent': 'Mozilla/5.0' } })).status;
    test.expect([await browse('second.example'), await browse('third.example')]).toEqual([200, 401]);
  });
});

describe.concurrent('a link', () => {
  it('goes only to the process of the contact, whatever else has its addresses', async (test) => {
    const fronts = new Fronts(test);
    const [active, other, standby] = [await fronts.open(), await fronts.open(), await fronts.open()];
    const withCertificate = createServer(own, (socket) =>
      socket.on('error', () => undefined).end('{"takes":"all","problem":null}\n'),
    );
    const listener = await loopbackServer();
    listener.on('connection', (socket) =>
      socket.once('readable', () => socket.read(1) && withCertificate.emit('connection', socket)),
    );
    test.onTestFinished(() => void listener.close());
    const addresses = [other, standby, listener.address() as AddressInfo].map(({ port }) => `127.0.0.1:${port}`);
    const { contact } = active.front;
    test
      .expect(await warningOf(test, standby, { ...contact, addresses }))
      .toMatch(/something else answers there.*LATCHKEY_ADVERTISE_ADDRESS/);
    await other.follow({ ...contact, addresses: [...addresses, ...contact.addresses] });
  });

  it('is refused to a process of another database', async (test) => {
    const [active, stranger] = [await new Fronts(test).open(), await new Fronts(test).open()];
    test.expect(await warningOf(test, stranger, active.front.contact)).toContain('does not find this process');
  });

  it('does not open a process on loopback to the outside', async (test) => {
    const fronts = new Fronts(test);
    const [inner, outer] = [await fronts.open(), await fronts.open({}, { listensBeyondLoopback: true })];
    test.expect(await warningOf(test, outer, inner.front.contact)).toContain('listens on loopback only');
    await inner.follow(outer.front.contact);
  });
});
