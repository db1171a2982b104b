// @module-tag python3
// @module-tag linux
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program, type Ended } from '../../support/launcher/program.js';

let node: MemoryNode;
beforeAll(async () => void (node = await startMemoryNode()));
afterAll(() => node.stop());

/** The script has `url`, the node's. An alarm ends a hang. */
function run(script: string, program = 'python3', args: readonly string[] = []): Promise<Ended> {
  const env = { ...process.env, PYTHONPATH: join(import.meta.dirname, '../../../examples/python') };
  const start = `import atexit, os, signal, sys, threading, time, latchkey\nurl = "${node.url}"\nsignal.alarm(25)\n`;
  const python = new Program(program, ['-Buc', start + script, ...args], { env });
  onTestFinished(async () => void (await python.stop('SIGKILL')));
  return python.ended;
}

async function silentEndpoint(): Promise<string> {
  const server = createServer((socket) => socket.on('error', String).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('close() never frees a lock under a running block', async () => {
  const script = readFileSync(join(import.meta.dirname, 'stopping.py'), 'utf8');
  expect(await run(script, 'python3', [node.url, '24'])).toEqual({ code: 0, stdout: 'no overlap\n', stderr: '' });
});

it('close() returns at its time limit, and the lock is renewed until the block ends', async () => {
  const script = `
client, other = latchkey.Client([url], ttl=600, timeout=2), latchkey.Client([url], timeout=60)
entered, done = threading.Event(), threading.Event()
def hold():
  try:
    with client.lock("slow"):
      entered.set(); done.wait()
  except latchkey.LockLost as error: print(error)
thread = threading.Thread(target=hold); thread.start(); entered.wait()
client.close()
deadline = client._lease._deadline
client._lease._renew_once()
print(client._lease._deadline > deadline)
try:
  with other.lock("slow", wait=0): print("overlap")
except latchkey.LatchkeyError as error: print(error.code)
done.set(); thread.join()
with other.lock("slow", wait=0): print("free")`;
  expect((await run(script)).stdout).toMatch(/^True\nLOCK_HELD\n.*the client was closed\nfree\n$/);
});

it.each(['client._mutex', 'client._nodes._mutex', 'client._nodes.closed._cond', 'lock.lost._cond'])(
  'close() returns in a signal handler that has interrupted the module in %s',
  async (mutex) => {
    const script = `
client = latchkey.Client([url], ttl=60, timeout=60)
signal.signal(signal.SIGTERM, lambda *_: client.close())
exec("def interrupted(mutex, act):\\n  with mutex: act()", vars(latchkey))
with client.lock("${mutex}") as lock:
  latchkey.interrupted(${mutex}, lambda: signal.raise_signal(signal.SIGTERM))
  print(lock.lost.is_set())
  sys.exit(0)`;
    expect(await run(script)).toEqual({ code: 0, stdout: 'True\n', stderr: '' });
  },
);

it.each([true, false])(
  'close() returns in a signal handler while lock() waits for its lease; threads can start: %s',
  async (hasThreads) => {
    const script = `
client = latchkey.Client([url], ttl=60, timeout=60)
signal.signal(signal.SIGTERM, lambda *_: client.close())
${hasThreads ? '' : 'latchkey._start_thread = lambda *_: False  # as in an exit handler of Python 3.12'}
sys.addaudithook(lambda event, _: event == "socket.connect" and client._mutex.locked() and signal.raise_signal(signal.SIGTERM))
try:
  with client.lock("waiting"): print("held")
except latchkey.LatchkeyError as error: print(error.code)`;
    expect(await run(script)).toEqual({ code: 0, stdout: 'CLIENT_CLOSED\n', stderr: '' });
  },
);

it('names a node that fails in the details of the error, and not in its message', async () => {
  const [port] = await freePorts(1);
  const script = `
try: latchkey.Client(["http://127.0.0.1:${port}"], timeout=0.2).live("shop", "limit")
except latchkey.LatchkeyError as error: print("${port}" in str(error), "${port}" in error.details["endpoints"])`;
  expect((await run(script)).stdout).toBe('False True\n');
});

it('the release of a block that is open at the exit passes over a silent node', { tags: ['python-new'] }, async () => {
  const script = `
client = latchkey.Client([url, "${await silentEndpoint()}"], ttl=600, timeout=600)
block = client.lock("exit")
block.__enter__()
client._nodes._turn = 1`;
  expect(await run(script, 'python-new')).toEqual({ code: 0, stdout: '', stderr: '' });
  expect(await (await fetch(`${node.url}/v1/locks/exit`)).json()).toMatchObject({ holders: [] });
});

it('a block that has lost its lock does not exit with 0', async () => {
  const script = `
client = latchkey.Client([url], ttl=600, timeout=60)
with client.lock("taken"):
  client._nodes.call(latchkey.now() + 60, "DELETE", "/v1/locks/taken")
  sys.exit(0)`;
  expect(await run(script)).toMatchObject({ code: 1, stderr: expect.stringContaining('LockLost') });
});

it('refuses endpoints of two clusters, and does not wait for a silent one', async () => {
  const other = await startMemoryNode();
  onTestFinished(() => other.stop());
  const script = `
with latchkey.Client([url, "${await silentEndpoint()}"], ttl=600, timeout=600) as client, client.lock("one"): print("held")
latchkey.SURVEY_PATIENCE = 20
client = latchkey.Client([url, "${other.url}"], timeout=60)
for use in (lambda: client.lock("two").__enter__(), lambda: client.live("a", "b")):
  try: use()
  except latchkey.LatchkeyError as error: print(error.message[:42])`;
  expect((await run(script)).stdout).toBe(`held\n${'the endpoints belong to different clusters\n'.repeat(2)}`);
});

it('a setting keeps its value while another history has none', async () => {
  const settings = { LATCHKEY_CLIENT_PORT: String((await freePorts(1))[0]) };
  let own = await startMemoryNode(settings);
  onTestFinished(() => own.stop());
  const put = (key: string): Promise<unknown> => callNode(own.url, 'PUT', `/v1/config/app/${key}`, { value: key });
  await put('switch');
  const ended = run(`
client = latchkey.Client(["${own.url}"], timeout=60)
setting = client.live("app", "switch", default="default")
def wait(condition):
  while not condition(): time.sleep(0.01)
def tell(step): client._nodes.call(latchkey.now() + 60, "PUT", "/v1/kv/" + step, {"value": ""})
wait(lambda: setting._history); tell("following")
wait(lambda: setting.error and setting.error.code == "COMPACTED"); print(setting.value); tell("kept")
wait(lambda: setting.value == 1); print(setting.error)`);
  const reached = (step: string): Promise<void> =>
    expect.poll(async () => (await fetch(`${own.url}/v1/kv/${step}`)).ok).toBe(true);
  await reached('following');
  await own.stop();
  own = await startMemoryNode(settings);
  await reached('kept');
  await callNode(own.url, 'PUT', '/v1/config/app/switch', { value: 1 });
  expect((await ended).stdout).toBe('switch\nNone\n');
});

it('refuses an argument that would have no effect, and names it', async () => {
  const script = `
import ssl
client = latchkey.Client([url])
async def later(): pass
wrong = ["5", None, True, float("nan"), [5]]
cases = [(name, lambda name=name, value=value: latchkey.Client([url], **{name: value}))
         for name in ("ttl", "timeout") for value in [*wrong, 0, -1]]
cases += [("wait", lambda value=value: client.lock("a", wait=value)) for value in wrong]
cases += [("on_change", lambda value=value: client.live("a", "b", on_change=value)) for value in ("print", later)]
cases += [("name", lambda: client.lock(None)), ("key", lambda: client.live("a", None)),
          ("token", lambda: latchkey.Client([url], token=b"a")), ("coroutine", lambda: client.lock("a")(later)),
          ("ssl_context", lambda: latchkey.Client([url], ssl_context=ssl.create_default_context()))]
for name, call in cases:
  try: call(); print("accepted", name)
  except (TypeError, ValueError) as error: assert name in str(error), error
print(client.lock("a")(lambda: "decorated")())`;
  expect(await run(script)).toEqual({ code: 0, stdout: 'decorated\n', stderr: '' });
});
