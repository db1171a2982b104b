// @module-tag python3
// @module-tag linux
import { once } from 'node:events';
import { createConnection, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { Program } from '../../support/launcher/program.js';

let node: MemoryNode;
let latchkey: Latchkey;

beforeAll(async () => {
  node = await startMemoryNode();
  latchkey = await connect({ endpoints: [node.url], sessionTtlMs: 60_000 });
});
afterAll(async () => {
  await latchkey.close();
  await node.stop();
});

/** Runs `body` while Python holds the lock `name`. */
const holding = (name: string, body: string, url = node.url): Program =>
  running(`import os, time, latchkey
with latchkey.Client(["${url}"], ttl=60, timeout=60) as client, client.lock("${name}", wait=600) as lock:${body}
  os._exit(0)`);

function running(script: string, program = 'python3'): Program {
  const env = { ...process.env, PYTHONPATH: join(import.meta.dirname, '../../../examples/python') };
  const python = new Program(program, ['-Buc', script], { env });
  onTestFinished(async () => void (await python.stop()));
  return python;
}

it('after a fork, only the parent holds the lock', async () => {
  const body = `
  if os.fork() != 0: os.wait()
  print(lock.lost.is_set())`;
  expect(await holding('forked', body).ended).toMatchObject({ stdout: 'True\nFalse\n' });
});

describe.each(['python3', 'python-new'])('under %s, a process whose block is open at its exit', (program) => {
  const exitHandler = 'atexit.register(client._nodes._mutex.acquire); atexit.register(client.close)';
  const destructor = (call: string) =>
    `closer = type("Closer", (), {"__del__": lambda _: (${call}, os.write(1, b"done"))})()`;

  it.for([
    { name: 'nothing else', statement: '', stdout: '' },
    { name: 'a destructor that closes the client', statement: destructor('client.close()'), stdout: 'done' },
    { name: 'a destructor that leaves the block', statement: destructor('held.close()'), stdout: 'done' },
    { name: 'an exit handler that closes, and a thread in a mutex', statement: exitHandler, stdout: '' },
  ])('ends, with $name', { tags: [program] }, async ({ name, statement, stdout }) => {
    // At its exit, Python ends each daemon thread wherever it is. The alarm ends a hang.
    const script = `import atexit, contextlib, os, signal, latchkey
client, held = latchkey.Client(["${node.url}"], ttl=600, timeout=60), contextlib.ExitStack()
held.enter_context(client.lock("${program} ${name}"))
${statement}
signal.alarm(50)`;
    expect(await running(script, program).ended).toEqual({ code: 0, stdout, stderr: '' });
    const version = await running('import sys; print(sys.version_info.minor)', program).ended;
    const isReleased = Number(version.stdout) >= 12 || statement === exitHandler;
    expect((await latchkey.lock(`${program} ${name}`).inspect()).holders).toHaveLength(isReleased ? 0 : 1);
  });
});

it('a sleep of macOS, which only CLOCK_MONOTONIC counts, ends the hold', async () => {
  const body = `
  print(lock.lost.is_set())
  awake = time.clock_gettime(time.CLOCK_BOOTTIME) + 3600
  del time.CLOCK_BOOTTIME
  time.clock_gettime = lambda clock: awake
  print(lock.lost.is_set())`;
  expect(await holding('asleep', body).ended).toMatchObject({ stdout: 'False\nTrue\n' });
});

it('a waiter keeps its position when a proxy drops its request', async () => {
  const waits: Socket[] = [];
  const proxy = createServer((client) => {
    const upstream = createConnection(Number(new URL(node.url).port), '127.0.0.1');
    client.on('data', (bytes) => bytes.includes('/acquire') && waits.push(client));
    client.on('error', String).on('close', () => upstream.destroy());
    client.pipe(upstream.on('error', String)).pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const lock = latchkey.lock('proxied');
  const holder = await lock.acquire();
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const python = holding('proxied', '\n  print(lock.fencing_token)', url);
  await expect.poll(async () => (await lock.inspect()).queue).toHaveLength(1);
  const [entry] = (await lock.inspect()).queue;
  for (const socket of waits.splice(0)) socket.destroy();
  await expect.poll(() => waits.length).toBeGreaterThan(0);
  await holder.release();
  expect(await python.ended).toMatchObject({ stdout: `${entry?.fencingToken}\n` });
});

it("renews with sockets that work on one thread only, as gevent's do with `thread=False`", async () => {
  const body = `
  import socket, threading
  owners, send, renewals = {}, socket.socket.sendall, threading.Semaphore(0)
  def sendall(sock, data):
    if owners.setdefault(sock, threading.current_thread()) is not threading.current_thread():
      raise Exception("cannot switch to a different thread")
    if b"/keepalive" in data: renewals.release()
    send(sock, data)
  socket.socket.sendall = sendall
  for _ in range(3): latchkey._in_background(client._lease._renew_once).wait()
  print([renewals.acquire(False) for _ in range(3)])`;
  expect(await holding('bound', body).ended).toMatchObject({ stdout: '[True, True, True]\n', stderr: '' });
});
