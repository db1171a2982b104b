import { fileURLToPath } from 'node:url';
import { connect } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import { startMemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { Program } from '../../support/launcher/program.js';
import { recordTelemetry } from '../../support/telemetry.js';

const HOLDER = fileURLToPath(new URL('./holder.mjs', import.meta.url));
const BUILT_SDK = new URL('../../../dist/sdk/apps/sdk/src/', import.meta.url).href;

it("links a waiter's span to the trace of the process that held the lock", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.stop());
  const { spans } = recordTelemetry();
  await using client = await connect({ endpoints: [node.url] });
  // Waits for the cluster version, so that the holder's instance is accepted at once.
  await client.instances();
  const holder = Program.node([HOLDER, BUILT_SDK, node.url], { stdio: 'pipe' });
  onTestFinished(async () => void (await holder.stop('SIGKILL')));
  await holder.printed(/holding/);

  const lock = client.lock('report');
  const waiting = lock.acquire();
  await expect.poll(() => lock.inspect()).toMatchObject({ holders: [{ owner: { job: 7 } }], queue: [{ owner: null }] });
  holder.child.stdin?.end();
  await (await waiting).release();

  const { code, stdout, stderr } = await holder.ended;
  expect([code, stderr]).toEqual([0, '']);
  const { request, 'latchkey.lock.wait': wait, 'latchkey.lock.hold': hold } = JSON.parse(stdout.split('\n')[1] ?? '');
  expect([wait.traceId, hold.traceId]).toEqual([request.traceId, request.traceId]);
  const attributes = {
    'latchkey.holder.name': 'reports',
    'latchkey.holder.pid': holder.child.pid,
    'latchkey.holder.fencing_token': hold['latchkey.lock.fencing_token'],
  };
  const context = { traceId: request.traceId, spanId: wait.spanId, traceFlags: 1, isRemote: true };
  expect(spans('latchkey.lock.wait')).toMatchObject([{ attributes, links: [{ context, attributes }] }]);
});
