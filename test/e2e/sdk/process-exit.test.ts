// A process ends by itself after its client has, whatever hangs.
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { pathToFileURL } from 'node:url';
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { runProcess } from '../../support/cli.js';
import { builtFile } from '../../support/launcher/built-file.js';
import { Program } from '../../support/launcher/program.js';

let node: MemoryNode;
let rival: Latchkey;
/** Like a frozen process, it accepts connections and never responds or closes them. */
const frozen = createServer({ allowHalfOpen: true }, (socket) => void socket.unref().on('error', String));
let endpoints: string[];

beforeAll(async () => {
  node = await startMemoryNode();
  rival = await connect({ endpoints: [node.url] });
  await once(frozen.listen(0, '127.0.0.1'), 'listening');
  endpoints = [`http://127.0.0.1:${(frozen.address() as AddressInfo).port}`, node.url];
});

afterAll(async () => {
  frozen.close();
  await rival.close();
  await node.stop();
});

function startProgram(body: string): Program {
  const source = `
    const { connect } = await import(${JSON.stringify(pathToFileURL(builtFile('sdk/apps/sdk/src/index.js')))});
    const latchkey = await connect({ endpoints: ${JSON.stringify(endpoints)} });
    ${body}`;
  const program = Program.node(['--input-type=module', '--eval', source], { stdio: ['pipe', 'pipe', 'pipe'] });
  onTestFinished(async () => void (await program.stop('SIGKILL')));
  return program;
}

it('exits after shutdown(), although an endpoint is frozen', async () => {
  const program = startProgram(`await latchkey.lock('a').run(String); await latchkey.shutdown();`);
  expect(await program.ended).toMatchObject({ code: 0 });
});

it('exits after a command of the CLI, although an endpoint is frozen', async () => {
  const args = ['--endpoints', endpoints.join(), 'lock', 'b', '--', process.execPath, '--version'];
  expect(await runProcess(args)).toMatchObject({ code: 0 });
});

it('exits after the timeout of shutdown(), although a function never ends', async () => {
  const program = startProgram(`
    await new Promise((begin) => latchkey.lock('c').run(() => new Promise(() => begin())));
    console.log((await latchkey.shutdown({ timeoutMs: 0 })).unfinished.join());`);
  expect(await program.ended).toMatchObject({ code: 0, stdout: 'c\n' });
});

it('keeps the lock of a function that outlasts the timeout, completes its write, and then exits', async () => {
  const program = startProgram(`
    const input = new Promise((end) => process.stdin.on('end', end).resume());
    const deposit = (begin) => Promise.resolve(begin()).then(() => input).then(() => latchkey.kv.put('d', '10'));
    await new Promise((begin) => latchkey.lock('d').run(() => deposit(begin)).catch(({ hasRun }) => console.log(hasRun)));
    await latchkey.shutdown({ timeoutMs: 0 });
    console.log('returned');`);
  await program.printed(/returned/);
  expect(await rival.lock('d').tryAcquire()).toBeNull();
  program.child.stdin?.end();
  expect(await program.ended).toMatchObject({ code: 0, stdout: 'returned\ntrue\n' });
  expect([(await rival.kv.get('d'))?.text(), await rival.lock('d').tryAcquire()]).toEqual(['10', expect.anything()]);
});
