// Starts Vitest's one worker, and passes requests to it. See switching-runner.mjs.
import { once } from 'node:events';
import { startVitest } from 'vitest/node';

const worker = new BroadcastChannel('mutants');
const ready = once(worker, 'message');

async function pass(request) {
  await ready;
  worker.postMessage(request);
  const [{ data }] = await once(worker, 'message');
  process.send(data);
}

process.on('message', (request) => void pass(request));
process.on('disconnect', () => worker.postMessage(null));

const options = { root: '.', config: 'tools/mutation/generated/vitest.config.mjs', watch: false, silent: true };
await startVitest('test', [], { ...options, cache: false, reporters: [{}] });
process.exit();
