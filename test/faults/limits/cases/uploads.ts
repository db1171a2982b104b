import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { times, type LimitCase } from '../limit-case.js';
import { ONE_BYTE } from './write-data.js';

const BODY_BYTES = 3 * 2 ** 20;
const MAX_VALUE_BYTES = 512 * 1_024;
const BYTES_PER_SENDER = 3 * MAX_VALUE_BYTES;
const SIZES = { tenfold: 20, limit: 500 };

/** Resolves with the open connection once the node has taken the bytes, or refused them. */
async function sendAllButOneByte(url: string, body: Buffer): Promise<{ destroy(): void }> {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname);
  await once(socket, 'connect');
  socket
    .on('error', () => undefined)
    .write(`PUT /v1/kv/a HTTP/1.1\r\nHost: node\r\nContent-Length: ${body.length}\r\n\r\n`);
  await new Promise((resolve) => socket.write(body.subarray(1), resolve));
  return socket;
}

type Burst = {
  readonly valueBytes: number;
  readonly valuesPerFrame: number;
  readonly isSpread?: boolean;
};

const simultaneousFrames = (name: string, { valueBytes, valuesPerFrame, isSpread = false }: Burst): LimitCase => ({
  name,
  drives: ['put'],
  unit: `connections that each send 1.5 MiB to ${isSpread ? 'any node' : 'the leader'}, in frames of ${valuesPerFrame} × ${valueBytes / 1_024} KiB`,
  sizes: SIZES,
  prepare: async ({ caller, cluster }, size) => {
    const urls = isSpread ? cluster.ids.map((id) => cluster.url(id)) : [caller.url];
    const small = await caller.wire();
    const wires = await Promise.all(times(size, (index) => caller.wire(urls[index % urls.length])));
    const frameCount = Math.floor(BYTES_PER_SENDER / valueBytes / valuesPerFrame);
    const puts = times(
      valuesPerFrame,
      (index) => ({ op: 'put', key: `k${index}`, value: Buffer.alloc(valueBytes, '1') }) as const,
    );
    return async () => {
      const outcomes: Promise<PromiseSettledResult<unknown>[]>[] = [];
      // One sender per turn, so that this process goes on answering pings.
      for (const wire of wires) {
        outcomes.push(Promise.allSettled(times(frameCount, () => wire.frame(puts)).flat()));
        await setImmediate();
      }
      // Some are refused, for their wait or for the size of the uncommitted log.
      const reasons = (await Promise.all(outcomes))
        .flat()
        .flatMap((each) => (each.status === 'rejected' ? [each.reason] : []));
      if (reasons.length === size * frameCount * puts.length) throw new Error(`no write succeeded: ${reasons[0]}`);
      await small.ask({ op: 'put', key: 'small', value: ONE_BYTE });
    };
  },
});

export const UPLOAD_CASES: readonly LimitCase[] = [
  {
    name: 'stalled-uploads',
    drives: ['PUT /v1/kv/{}'],
    unit: 'bodies of 3 MiB that lack their last byte',
    sizes: SIZES,
    prepare:
      ({ caller }, size) =>
      async () => {
        const body = Buffer.alloc(BODY_BYTES, ' ');
        const sockets = await Promise.all(times(size, () => sendAllButOneByte(caller.url, body)));
        await caller.http('PUT /v1/kv/{small}', { value: '1' });
        for (const socket of sockets) socket.destroy();
      },
  },
  simultaneousFrames('simultaneous-frames', { valueBytes: MAX_VALUE_BYTES, valuesPerFrame: 3 }),
  simultaneousFrames('frames-of-medium-values', { valueBytes: 100 * 1_024, valuesPerFrame: 15 }),
  simultaneousFrames('frames-of-small-values', { valueBytes: 2 * 1_024, valuesPerFrame: 768 }),
  simultaneousFrames('frames-to-all-nodes', { valueBytes: 100 * 1_024, valuesPerFrame: 15, isSpread: true }),
  // Too small to count as uploads.
  simultaneousFrames('small-frames', { valueBytes: 30 * 1_024, valuesPerFrame: 1 }),
];
