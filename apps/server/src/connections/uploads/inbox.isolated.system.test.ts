import { expect, it, vi } from 'vitest';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { eventually } from '../../../../../test/support/eventually.js';
import { Inbox } from './inbox.js';

function flooded() {
  const socket = {
    bufferedAmount: 0,
    pause: vi.fn<() => void>(),
    resume: vi.fn<() => void>(),
    terminate: vi.fn<() => void>(),
  };
  const connection = { readyState: 'open', transport: { name: 'websocket', socket } };
  const handle = vi.fn<() => undefined>();
  const inbox = new Inbox(connection as never, handle);
  for (let count = 0; count < 4; count += 1) inbox.push({ length: 1024 * 1024 });
  return { socket, connection, handle };
}

it('spreads large messages over turns however quickly they are handled, and reads again afterwards', async () => {
  const { socket, handle } = flooded();
  expect([handle.mock.calls.length, socket.pause.mock.calls.length]).toEqual([1, 1]);
  await eventually(() => expect(socket.resume).toHaveBeenCalledOnce());
  expect(handle).toHaveBeenCalledTimes(4);
  await eventually(() => expect(eventLoopScheduler.isSpent).toBe(false));
});

it('does not read on from a connection that was closed while its input was paused', async () => {
  const { socket, connection } = flooded();
  connection.readyState = 'closed';
  await eventually(() => expect(socket.terminate).toHaveBeenCalledOnce());
  expect(socket.resume).not.toHaveBeenCalled();
});

it('goes on after a message whose handler throws', async () => {
  await eventually(() => expect(eventLoopScheduler.isSpent).toBe(false));
  const handle = vi.fn<(message: string) => undefined>().mockImplementationOnce(() => {
    throw new Error('a bug');
  });
  const inbox = new Inbox({ readyState: 'open' } as never, handle);
  expect(() => inbox.push('a')).toThrow('a bug');
  inbox.push('b');
  await eventually(() => expect(handle.mock.calls).toEqual([['a'], ['b']]));
});
