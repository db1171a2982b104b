import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, Socket, type AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { writeQueueBytes } from './node-internals.js';

/** More than the kernel takes at once. */
const LARGE_BYTES = 32 * 1024 * 1024;

async function connected() {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [socket] = (await once(server, 'connection')) as [Socket];
  onTestFinished(() => {
    socket.destroy();
    client.destroy();
    server.close();
  });
  return { client, socket };
}

describe('the undocumented parts of Node', () => {
  it('show what is left of a write', async () => {
    const { client, socket } = await connected();
    const written = new Promise((resolve) => socket.write(Buffer.alloc(LARGE_BYTES), resolve));
    expect(writeQueueBytes(socket)).toBeGreaterThan(0);
    expect(writeQueueBytes(socket)).toBeLessThan(socket.writableLength);
    client.resume();
    await written;
    expect(writeQueueBytes(socket)).toBe(0);
  });

  it('are missed with one warning, but not on a closed socket', () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    writeQueueBytes(new Socket().destroy());
    expect(warn).not.toHaveBeenCalled();
    const changed = Object.assign(new Socket(), { _handle: {} });
    writeQueueBytes(changed);
    writeQueueBytes(changed);
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('writeQueueSize'), 'LatchkeyWarning');
  });
});
