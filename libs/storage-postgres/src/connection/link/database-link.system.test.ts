// @module-tag postgres
import dns from 'node:dns';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { holdTimeouts } from '../../../../../test/support/held-timeouts.js';
import { createDatabase } from '../../../../../test/support/postgres.js';
import { SlowProxy } from '../../../../../test/support/slow-proxy.js';
import { SHORT_TIMEOUT_MS } from '../../../../../test/support/stalls.js';
import { TcpProxy } from '../../../../../test/support/tcp-proxy.js';
import { CONNECT_TIMEOUT_MS, type DatabaseLink } from './database-link.js';
import { copyOut } from '../statements/statement-batch.js';
import { withTimeout } from '../pg-internals.js';
import { configure } from '../pooler/session-setup.js';
import { StoreConnection } from '../store-connection.js';

afterEach(() => void vi.restoreAllMocks());

async function open(url: URL, onLink?: (link: DatabaseLink) => void): Promise<StoreConnection> {
  const connection = await StoreConnection.open(url.href, 'latchkey n1', undefined, onLink && { onLink });
  onTestFinished(() => connection.destroy());
  return connection;
}

/** A database under a name of its own, whose look-ups end on command. */
async function namedDatabase() {
  const url = new URL(await createDatabase());
  url.hostname = `${url.pathname.slice(1)}.invalid`;
  // A declined attempt at TLS is a connection, with a look-up of its own.
  url.searchParams.set('sslmode', 'disable');
  const lookups: ((error: Error | null, found?: object[]) => void)[] = [];
  vi.spyOn(dns, 'lookup').mockImplementation((...all: unknown[]) => void lookups.push(all.at(-1) as never));
  const answer = async (result: Error | readonly string[]): Promise<void> => {
    await expect.poll(() => lookups.length).toBe(1);
    if (result instanceof Error) lookups.pop()?.(result);
    else
      lookups.pop()?.(
        null,
        result.map((address) => ({ address })),
      );
  };
  return { url, lookups, answer };
}

describe('a slow look-up', () => {
  it('has no limit, is shared, and delays only the first connections', async () => {
    const { url, lookups, answer } = await namedDatabase();
    using timeouts = holdTimeouts(CONNECT_TIMEOUT_MS);
    const first = Promise.all([open(url), open(url)]);
    await expect.poll(() => lookups.length).toBe(1);
    timeouts.fire();
    await answer(['127.0.0.1']);
    await first;
    await open(url);
    await open(url);
    expect(lookups).toHaveLength(1);
  });

  it('is awaited once no connection shows that the last address still belongs to the database', async () => {
    const { url, answer } = await namedDatabase();
    const [first] = await Promise.all([open(url), answer(['127.0.0.1'])]);
    first.destroy();
    const failure = Object.assign(new Error('EAI_AGAIN'), { code: 'EAI_AGAIN' });
    await Promise.all([expect(open(url)).rejects.toThrow('EAI_AGAIN'), answer(failure)]);
  });

  it('uses the last addresses while no name server responds, but not once the name is gone', async () => {
    const { url, answer } = await namedDatabase();
    const failure = (code: string): Error => Object.assign(new Error(code), { code });
    await Promise.all([open(url), answer(['127.0.0.2', '127.0.0.1'])]);
    await Promise.all([open(url), answer(failure('EAI_AGAIN'))]);
    await open(url);
    await answer(failure('ENOTFOUND'));
    await new Promise(setImmediate);
    await Promise.all([expect(open(url)).rejects.toThrow('ENOTFOUND'), answer(failure('ENOTFOUND'))]);
  });
});

it.for([
  { step: 'tls', search: '?sslmode=require', named: 'the TLS handshake' },
  { step: 'tls', search: '', named: 'the TLS handshake' },
  { step: 'login', search: '?sslmode=disable', named: 'the login' },
])('names $named if the server is silent there', async ({ step, search, named }) => {
  const url = new URL((await createDatabase()) + search);
  await using proxy = await TcpProxy.into(url);
  proxy.blackhole();
  using timeouts = holdTimeouts(CONNECT_TIMEOUT_MS);
  let link: DatabaseLink | undefined;
  const opening = open(url, (own) => (link = own));
  await expect.poll(() => link?.step).toBe(step);
  timeouts.fire();
  await expect(opening).rejects.toThrow(`waited 10 s for ${named}`);
});

describe('a transfer that takes longer than its limit', () => {
  const LIMIT_MS = 500;
  const BYTES = 20_000_000;

  async function narrowLink(durationMs: number) {
    const url = new URL(await createDatabase());
    const proxy = await SlowProxy.into(url);
    onTestFinished(() => proxy[Symbol.asyncDispose]());
    const { client } = await open(url);
    proxy.bytesPerMs = BYTES / durationMs;
    return client;
  }
  const ROWS = `SELECT repeat('x', ${BYTES / 1_000})::text FROM generate_series(1, 1000)`;

  it('finishes in both directions', async () => {
    const client = await narrowLink(SHORT_TIMEOUT_MS + 500);
    expect((await client.query(withTimeout({ text: ROWS }, SHORT_TIMEOUT_MS))).rowCount).toBe(1_000);
    const upload = { text: 'SELECT length($1::bytea)', values: [Buffer.alloc(BYTES)] };
    expect((await client.query(withTimeout(upload, SHORT_TIMEOUT_MS))).rows).toEqual([{ length: BYTES }]);
  });

  it('is not cancelled by the server', async () => {
    const client = await narrowLink(2 * LIMIT_MS);
    await configure(client, { statement_timeout: LIMIT_MS });
    expect((await copyOut(client, ROWS, BYTES)).length).toBeGreaterThan(BYTES);
  });
});
