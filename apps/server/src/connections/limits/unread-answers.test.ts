import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { waitFor } from '../../../../../test/support/wait-for.js';
import { UnreadAnswers, type UnreadAnswersOptions } from './unread-answers.js';

/** More than the kernel keeps of a connection whose client does not read. */
const LARGE_BYTES = 16 * 1024 * 1024;
const SHORT_SILENCE_MS = 50;

const open: { readonly server: Server; readonly clients: Socket[] }[] = [];

afterEach(() => {
  for (const { server, clients } of open.splice(0)) {
    for (const client of clients) client.destroy();
    server.close();
  }
});

/** Answers each request with as many bytes as its path says, but `/0` not before it is told to. */
async function world(options: UnreadAnswersOptions) {
  const unread = new UnreadAnswers(options);
  const begun: string[] = [];
  const held: ServerResponse[] = [];
  const server = createServer((request: IncomingMessage, response) =>
    unread.follow(response, () => {
      const path = request.url ?? '';
      begun.push(path);
      if (path === '/0') held.push(response);
      else response.end(Buffer.alloc(Number(path.slice(1))));
    }),
  );
  const clients: Socket[] = [];
  open.push({ server, clients });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  /** All at once, and reads nothing before it is told to. */
  const ask = (...sizes: readonly number[]): Socket => {
    const client = connect(port, '127.0.0.1').pause();
    client.on('error', () => undefined);
    clients.push(client);
    client.write(sizes.map((size) => `GET /${size} HTTP/1.1\r\nHost: node\r\n\r\n`).join(''));
    return client;
  };
  return { unread: unread.unread, begun, held, ask };
}

describe('answers over HTTP', () => {
  it('are made one after the other for who asks for many at once, as they are read', async () => {
    const { begun, ask } = await world({});
    const client = ask(LARGE_BYTES, 1, 2);
    await waitFor('the first request', () => (begun.length > 0 ? true : null));
    expect(begun).toEqual([`/${LARGE_BYTES}`]);
    client.resume();
    await waitFor('all requests', () => (begun.length === 3 ? true : null));
    expect(begun).toEqual([`/${LARGE_BYTES}`, '/1', '/2']);
  });

  it('are too many as long as their clients do not read them', async () => {
    const { unread, ask } = await world({ maxUnreadBytes: LARGE_BYTES });
    const clients = [ask(LARGE_BYTES), ask(LARGE_BYTES), ask(1)];
    await waitFor('too many answers', () => unread.refusal);
    for (const client of clients) client.resume();
    await waitFor('their end', () => (unread.refusal !== null ? null : true));
  });

  it('count from the moment they are read from the state until that turn has written them', async () => {
    const { unread } = await world({ maxUnreadBytes: 10 });
    unread.hold(6, eventLoopScheduler);
    expect(unread.refusal).toBeNull();
    unread.hold(6, eventLoopScheduler);
    expect(unread.refusal?.body.code).toBe('OVERLOADED');
    await waitFor('the end of the turn', () => (unread.refusal !== null ? null : true));
  });

  it('that nobody reads cost their client the connection', async () => {
    const { unread, ask } = await world({ maxUnreadBytes: 0, maxSilenceMs: SHORT_SILENCE_MS });
    const client = ask(LARGE_BYTES);
    await waitFor('the answer', () => unread.refusal);
    await waitFor('its end', () => (unread.refusal !== null ? null : true));
    client.resume();
    await once(client, 'close');
    expect(client.bytesRead).toBeLessThan(LARGE_BYTES);
  });

  it('that were read leave the next request on the connection all its time', async () => {
    const { held, ask } = await world({ maxSilenceMs: SHORT_SILENCE_MS });
    const client = ask(1, 0).resume();
    await waitFor('the second request', () => held[0] ?? null);
    const startMs = performance.now();
    await waitFor('a long silence', () => (performance.now() - startMs > 4 * SHORT_SILENCE_MS ? true : null));
    held[0]?.end('late');
    const [text] = await once(client, 'data');
    expect(String(text)).toContain('late');
  });
});
