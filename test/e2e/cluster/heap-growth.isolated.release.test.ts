import { execFile } from 'node:child_process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { describe, expect, it } from 'vitest';
import { builtFile } from '../../support/launcher/built-file.js';
import { freePorts } from '../../support/launcher/free-ports.js';

const input = fileURLToPath(new URL('../../../apps/server/src/heap-growth.ts', import.meta.url));
const { output } = await build({ input, platform: 'node', write: false });

const PRELUDE = `
  import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
  import v8 from 'node:v8';
  const load = () => import('data:text/javascript;base64,${Buffer.from(output[0].code).toString('base64')}');
  const node = { isReady: true };
  const start = async (work = nextTurn) => (await load()).startTuned(() => work().then(() => node));
  const shrink = async () => (await load()).shrinkHeap();
  /** 16 KiB that are quick to mark. */
  const block = () => new Array(2048).fill(0.5);
  const blocks = (mib) => Array.from({ length: mib * 64 }, block);
  const toMib = (bytes) => Math.round(bytes / 2 ** 20);
  const keepAlive = setInterval(() => {}, 1000);
`;
/** V8 neither collects by its own timer nor waits for another thread, so a busy machine gives the same results. */
const FLAGS = ['--no-memory-reducer', '--single-threaded', '--max-old-space-size=4096', '--input-type=module'];

/** Runs a script in a new process, and returns its output. V8 reports an unknown flag on stderr. */
async function outputOf(script: string, flags: readonly string[] = []): Promise<string> {
  const source = `${PRELUDE} ${script}; clearInterval(keepAlive);`;
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [...FLAGS, ...flags, '--eval', source], {
    env: { PATH: process.env['PATH'] },
    timeout: 60_000,
  });
  expect(stderr).toBe('');
  return stdout.trim();
}

describe('V8 tuning of the heap', { tags: ['linux'], concurrent: true }, () => {
  it.each([
    { left: 'a small, sparse heap', mib: 300, isKept: 'index % 30 === 0' },
    { left: 'a large heap', mib: 560, isKept: 'index < 270 * 64' },
  ])('returns memory to the system after a deletion of 290 MiB that leaves $left', async ({ mib, isKept }) => {
    const script = `
        globalThis.data = blocks(${mib});
        gc();
        const before = process.memoryUsage.rss();
        data.forEach((_, index) => { if (!(${isKept})) data[index] = null; });
        await shrink();
        const returnedMib = () => toMib(before - process.memoryUsage.rss());
        for (let count = 0; count < 100 && returnedMib() <= 250; count += 1) await sleep(100);
        console.log(returnedMib())`;
    expect(Number(await outputOf(script, ['--expose-gc']))).toBeGreaterThan(250);
  });

  it.each([
    { by: 'half', flags: [], factor: 1.5 },
    { by: 'what the user chooses', flags: ['--heap-growing-percent=100'], factor: 2 },
  ])('lets a small heap grow by $by', async ({ flags, factor }) => {
    const tracing = ['--expose-gc', '--trace-gc', '--trace-gc-verbose', '--max-semi-space-size=1'];
    const trace = await outputOf('await start(); globalThis.data = blocks(100); gc()', [...tracing, ...flags]);
    const [, size, limit] = /.*HeapController\] Limit: old size: (\d+) KB, new limit: (\d+)/s.exec(trace) ?? [];
    expect(Number(limit) / Number(size)).toBeCloseTo(factor, 1);
  });

  it.each([
    { heap: 'with room', flags: [], factors: [5, 1.5, 5, 1.5] },
    { heap: 'near its limit', flags: ['--max-old-space-size=512'], factors: [1.5, 1.5, 1.5, 1.5] },
    { heap: 'that the user has tuned', flags: ['--heap-growing-percent=100'], factors: [2, 2, 2, 2] },
  ])('grows a heap $heap by $factors: until ready, then, in a failing takeover, then', async ({ flags, factors }) => {
    const script = `
        process.constrainedMemory = () => 0;
        const measure = async () => { await sleep(250); gc(); gc(); };
        node.isReady = false;
        await start();
        globalThis.data = blocks(100);
        await measure();
        node.isReady = true;
        await measure();
        let fail;
        (await load()).growHeapDuring(new Promise((_, reject) => (fail = reject)));
        await measure();
        fail();
        await measure()`;
    const tracing = ['--expose-gc', '--trace-gc', '--trace-gc-verbose', '--max-semi-space-size=1'];
    const trace = await outputOf(script, [...tracing, ...flags]);
    // V8 prints the limit after its collection, so read it between two.
    const found = trace
      .split(/Mark-Compact.* testing/)
      .filter((_, index) => index % 2 === 1)
      .map((part) => {
        const [, size, limit] = /.*HeapController\] Limit: old size: (\d+) KB, new limit: (\d+)/s.exec(part) ?? [];
        return Number(limit) / Number(size);
      });
    expect(found).toEqual(factors.map((factor) => expect.closeTo(factor, 1)));
  });

  it('lets a large heap grow by a quarter', async () => {
    const script = `
        await start();
        globalThis.data = blocks(270);
        await sleep(1000);
        gc();
        gc()`;
    const flags = ['--expose-gc', '--trace-gc', '--trace-gc-verbose'];
    const trace = await outputOf(script, [...flags, '--max-semi-space-size=1']);
    const [, size, limit] = /.*HeapController\] Limit: old size: (\d+) KB, new limit: (\d+)/s.exec(trace) ?? [];
    expect(Number(limit) / Number(size)).toBeCloseTo(1.25, 1);
  });

  it('collects for size only during a rest, and always incrementally', async () => {
    const script = `
        const collect = () => new Promise((resolve) => {
          globalThis.registry = new FinalizationRegistry(resolve);
          registry.register({}, null);
          setImmediate(() => new ArrayBuffer(65 * 2 ** 20));
        });
        await start(collect);
        await collect();
        await shrink();
        await collect()`;
    const collections = (await outputOf(script, ['--trace-gc'])).match(/Mark-Compact.*/g) ?? [];
    const kinds = collections.map((line) => (line.includes('(reduce)') ? 'size' : 'speed'));
    expect(kinds.join(' ')).toMatch(/^speed speed( size)+ speed$/);
    for (const line of collections) expect(line).toContain('since start of marking');
  });

  it.each([
    { node: 'once it is quiet', mib: 0, expected: /^quiet( \(reduce\))+$/ },
    { node: 'unless it has much data', mib: 80, expected: /^quiet$/ },
  ])("collects the garbage of a node's start $node", async ({ mib, expected }) => {
    const script = `
        await start();
        globalThis.log = Buffer.alloc(${mib} * 2 ** 20);
        const flags = v8.cachedDataVersionTag();
        const shrunk = (await load()).shrinkHeapOnceQuiet(100);
        let isBusy = true;
        setTimeout(() => (isBusy = false), 700);
        while (isBusy) await nextTurn();
        if (v8.cachedDataVersionTag() === flags) console.log('quiet');
        await shrunk`;
    const trace = await outputOf(script, ['--trace-gc']);
    expect(trace.match(/quiet|\(reduce\)/g)?.join(' ')).toMatch(expected);
  });
});

describe('V8 tuning of the compiler', () => {
  it('keeps the optimized code of nextTick through a rest', async () => {
    const script = `
        await start();
        for (let count = 0; count < 20_000; count += 1) await new Promise(process.nextTick);
        await shrink()`;
    const trace = await outputOf(script, ['--trace-opt', '--trace-deopt']);
    expect(trace).toMatch(/completed compiling.*JSFunction nextTick/);
    expect(trace).not.toMatch(/marking dependent code.*nextTick.*weak objects/);
  });
});

describe('V8 flags', () => {
  /** The tag is a hash of V8's version and flags. */
  const changesFlags = (script: string): Promise<string> =>
    outputOf(`const tag = v8.cachedDataVersionTag(); ${script}; console.log(v8.cachedDataVersionTag() !== tag)`);

  it('are set on a future Node only if it lists them', async () => {
    const future = `Object.defineProperty(process.versions, 'node', { value: '999.0.0' })`;
    expect(await changesFlags(`${future}; await start()`)).toBe('true');
    expect(await changesFlags(`${future}; process.execPath = 'echo'; await start()`)).toBe('false');
  });

  it('stay as they are in an application that embeds a node and uses the SDK', async () => {
    const [peerPort] = await freePorts(1);
    const script = `
      const { NestFactory } = await import('@nestjs/core');
      const { LatchkeyNode, LatchkeyServerModule } = await import('latchkey/server');
      const { connect } = await import(${JSON.stringify(pathToFileURL(builtFile('sdk/apps/sdk/src/index.js')))});
      const module = LatchkeyServerModule.forRoot({
        nodeId: 'n1', peers: 'n1=127.0.0.1:${peerPort}', peerHost: '127.0.0.1', peerPort: ${peerPort},
        clientHost: '127.0.0.1', clientPort: 0, storage: 'memory',
      });
      const app = await NestFactory.createApplicationContext(module, { logger: false });
      const client = await connect({ endpoints: [app.get(LatchkeyNode).url] });
      await client.lock('a').acquire();
      await client.close();
      await app.close()`;
    expect(await changesFlags(script)).toBe('false');
  });
});
