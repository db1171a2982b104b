import { once } from 'node:events';
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { afterAll, describe, expect, it } from 'vitest';
import { EXPIRED, TestAuthority, tlsVariables, type TestCertificate } from '../../support/certificates.js';
import { httpsCall } from './https-call.js';
import { start } from './in-process-node.js';

const authority = await TestAuthority.create();
const stranger = await TestAuthority.create();
const own = await authority.node();
const { ca } = authority;

afterAll(() => {
  authority.remove();
  stranger.remove();
});

describe.concurrent('TLS on the client port', () => {
  it('closes connections that stall before or during the handshake', async (test) => {
    const { url } = await start(test, tlsVariables('CLIENT', own));
    const stall = async (bytes: number[]): Promise<number> => {
      const socket = connectTcp(Number(new URL(url).port), '127.0.0.1').resume();
      socket.write(Uint8Array.from(bytes));
      await once(socket, 'close');
      return socket.bytesRead;
    };
    expect(await Promise.all([stall([]), stall([0x16, 3, 1])])).toEqual([0, 0]);
  });

  it('serves TLS 1.2 and 1.3, and refuses older versions and plaintext', async (test) => {
    const { url } = await start(test, tlsVariables('CLIENT', own));
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const)
      expect(await httpsCall(`${url}/v1/status`, { ca, maxVersion })).toMatchObject({ status: 200 });
    await expect(
      httpsCall(url, { ca, minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'DEFAULT@SECLEVEL=0' }),
    ).rejects.toThrow('alert protocol version');
    const plain = await fetch(`${url.replace('https', 'http')}/v1/status`);
    expect([plain.status, await plain.text()]).toEqual([400, expect.stringContaining('requires TLS; use https://')]);
  });

  it('finishes the read of a client that has ended its side', async (test) => {
    const { url } = await start(test, tlsVariables('CLIENT', own));
    await httpsCall(`${url}/v1/kv/missing`, { ca });
    const socket = connectTls({ host: '127.0.0.1', port: Number(new URL(url).port), ca });
    await once(socket, 'secureConnect');
    expect(await text(socket.end('GET /v1/kv/missing HTTP/1.1\r\nHost: node\r\n\r\n'))).toMatch(/^HTTP\/1.1 404/);
  });

  it('demands a valid client certificate once a CA is given', async (test) => {
    const { url } = await start(test, tlsVariables('CLIENT', own, ''));
    // The agent offers to resume sessions, which must not skip the check.
    const agent = new Agent();
    const call = (pair: object): Promise<unknown> => httpsCall(`${url}/v1/status`, { ...pair, ca, agent });
    const refused = (reason: string): object => ({ status: 401, body: expect.stringContaining(reason) });
    expect(await call(await authority.client('billing'))).toMatchObject({ status: 200 });
    expect(await call({})).toEqual(refused('requires a client certificate'));
    expect(await call({})).toEqual(refused('requires a client certificate'));
    expect(await call(await authority.client('billing', EXPIRED))).toEqual(refused('has expired'));
    expect(await call(await stranger.client('billing'))).toEqual(refused('not issued by a CA that this node trusts'));
  });

  it('counts a TLS connection once against the limit, and frees its slot', async (test) => {
    const { url } = await start(test, { ...tlsVariables('CLIENT', own, 'optional'), LATCHKEY_MAX_CONNECTIONS: '1' });
    const agent = new Agent({ keepAlive: true });
    expect(await httpsCall(`${url}/v1/status`, { ca, agent })).toMatchObject({ status: 200 });
    expect((await httpsCall(`${url}/v1/status`, { ca })).body).toContain('limit of 1 client connections');
    const plain = (): Promise<Response> => fetch(`${url.replace('https', 'http')}/v1/status`);
    expect(await (await plain()).text()).toContain('limit of 1 client connections');
    agent.destroy();
    await test.expect.poll(async () => (await plain()).status).toBe(200);
  });

  it(
    'follows a Kubernetes symlink swap, and keeps the old files while the new ones are bad',
    { tags: ['posix'] },
    async (test) => {
      const path = (...names: string[]): string => join(authority.directory, ...names);
      const roles = ['cert', 'key', 'ca'] as const;
      const publish = (version: string, files: TestCertificate): void => {
        mkdirSync(path(version));
        for (const role of roles) writeFileSync(path(version, role), files[role]);
        symlinkSync(version, path('..tmp'));
        renameSync(path('..tmp'), path('..data'));
      };
      publish('v1', own);
      for (const role of roles) symlinkSync(join('..data', role), path(role));
      const { url, log } = await start(
        test,
        tlsVariables('CLIENT', { certFile: path('cert'), keyFile: path('key'), caFile: path('ca') }),
      );
      const [oldClient, newClient] = [await authority.client('billing'), await stranger.client('billing')];
      const next = await stranger.node();

      publish('v2', { ...next, key: own.key });
      await test.expect.poll(() => log.join()).toMatch(/keeping the previous ones: \S+ is not the key of/);
      expect(await httpsCall(`${url}/healthz`, oldClient)).toMatchObject({ status: 200 });

      publish('v3', next);
      await test.expect.poll(() => log.join()).toContain('TLS files reloaded');
      expect(await httpsCall(`${url}/healthz`, newClient)).toMatchObject({ status: 200 });
      expect(await httpsCall(`${url}/healthz`, { ...oldClient, ca: stranger.ca })).toMatchObject({ status: 401 });
    },
  );
});
