import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

describe('heartbeat fallback', () => {
  it.each([
    ['cannot be created', new URL('unsupported:heartbeat'), /URL/],
    ['throws', 'throw new Error("out of memory")', /out of memory/],
    ['exits', 'process.exit(3)', /exit code 3/],
  ])('uses the main thread and warns once for all clients when the worker %s', async (_, script, cause) => {
    vi.resetModules();
    const { createHeartbeat } = await import('./create-heartbeat.js');
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const endpoints = [await refusingEndpoint()];
    const heartbeats = [
      createHeartbeat(endpoints, null, {}, { script }),
      createHeartbeat(endpoints, null, {}, { script }),
    ];
    onTestFinished(() => {
      for (const heartbeat of heartbeats) heartbeat.close();
      warn.mockRestore();
    });

    await expect.poll(() => heartbeats.map(({ thread }) => thread)).toEqual(['main', 'main']);
    expect(warn.mock.calls).toEqual([[expect.stringMatching(cause), { code: 'LATCHKEY_HEARTBEAT_FALLBACK' }]]);
  });
});

async function refusingEndpoint(): Promise<string> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
