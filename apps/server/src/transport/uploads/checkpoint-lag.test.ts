import { describe, expect, it, vi } from 'vitest';
import { NodeEvents } from '@latchkey/node-service';
import { logIndex } from '@latchkey/raft';
import { CheckpointLag, MAX_UNSAVED_BYTES } from './checkpoint-lag.js';

function behind(checkpoint: () => Promise<never>) {
  const events = new NodeEvents({ debug: () => undefined } as never);
  const [replica, onSaved] = [{ checkpoint: vi.fn<typeof checkpoint>(checkpoint) }, vi.fn<() => void>()];
  const lag = new CheckpointLag(events, replica, onSaved);
  events.persisted({ entryCount: 1, byteCount: MAX_UNSAVED_BYTES - 1, durationMs: 1 });
  expect(lag.isBehind()).toBe(false);
  events.persisted({ entryCount: 1, byteCount: 1, durationMs: 1 });
  expect([lag.isBehind(), lag.isBehind(), replica.checkpoint.mock.calls.length]).toEqual([true, true, 1]);
  return { events, lag, onSaved };
}

describe('a node that is behind with its checkpoint', () => {
  it('asks for one, and has caught up when any is saved', () => {
    const { events, lag, onSaved } = behind(() => new Promise(() => undefined));
    events.checkpointed({ index: logIndex(1), durationMs: 1 });
    expect([lag.isBehind(), onSaved.mock.calls.length]).toEqual([false, 1]);
  });

  it('does not wait for one that is refused', async () => {
    const { lag, onSaved } = behind(() => Promise.reject(new Error('no leader')));
    await vi.waitFor(() => expect(onSaved).toHaveBeenCalledOnce());
    expect(lag.isBehind()).toBe(false);
  });
});
