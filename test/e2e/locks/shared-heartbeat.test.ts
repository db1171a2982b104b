import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { ServerCluster } from '../../support/server-cluster.js';

const BUILT_SDK = new URL('../../../dist/sdk/apps/sdk/src/index.js', import.meta.url).href;
/** Longer than the default TTL. A shorter session would start the thread in `connect`. */
const STALL_MS = 13_000;

const PROGRAM = `
  import { readSync } from 'node:fs';
  import { connect } from '${BUILT_SDK}';
  let threads = 0;
  process.on('worker', () => (threads += 1));
  const [one, two] = JSON.parse(process.argv[1]);
  const clients = await Promise.all([one, one, two, one].map((options) => connect(options)));
  const [reader, first, second, leaver] = clients;
  await reader.kv.get('key');
  const watch = reader.kv.watch('key');
  await watch.opened;
  const threadsOfReaders = threads;

  const [, ...locks] = await Promise.all([
    leaver.kv.put('other', '').then(() => leaver.close()),
    first.lock('job').acquire(),
    second.lock('job').acquire(),
  ]);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${STALL_MS});
  readSync(0, Buffer.alloc(1));
  for (const lock of locks) lock.assertHeld();
  // The reader joins the thread before that hears of the stall's end, and must not be blamed for the stall.
  const attempt = reader.lock('job').tryAcquire();
  for (let turn = 0; turn < 100; turn += 1) await null;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
  const isHeld = (await attempt) === null;
  await reader.kv.put('key', 'after');
  const isWatching = !(await watch[Symbol.asyncIterator]().next()).done;
  const threadsOfHolders = threads;

  await Promise.all(clients.map((client) => client.close()));
  const later = await connect(two);
  const { heartbeat } = await later.status();
  await later.close();
  console.log(JSON.stringify({ threadsOfReaders, threadsOfHolders, threads, isHeld, isWatching, heartbeat }));`;

it('one late thread keeps locks in two clusters through a stall right after acquire, and lets the process exit', async () => {
  const start = (): Promise<ServerCluster> => ServerCluster.start({ size: 1, storage: 'memory' });
  await using one = await start();
  await using two = await start();
  const options = JSON.stringify([{ endpoints: one.endpoints }, { endpoints: two.endpoints }]);
  const running = promisify(execFile)(process.execPath, ['--input-type=module', '-e', PROGRAM, options], {
    timeout: 120_000,
  });
  // A thread that starts late warns late, so the stall lasts until it has.
  running.child.stderr?.once('data', () => running.child.stdin?.end());
  const { stdout, stderr } = await running;
  // The two clients that hold locks share one warning.
  expect(stderr).toMatch(/^\(node:\d+\) \[LATCHKEY_STALLED\] [^\n]*\n$/);
  expect(JSON.parse(stdout)).toEqual({
    threadsOfReaders: 0,
    threadsOfHolders: 1,
    threads: 2,
    isHeld: true,
    isWatching: true,
    heartbeat: 'worker',
  });
});
