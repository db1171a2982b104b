import { beforeEach, describe, expect, it, vi } from 'vitest';
import { BEHIND_CHECK_MS, MAX_WAIT_MS, MIN_PROGRESS_BYTES, PROGRESS_INTERVAL_MS, UploadPool } from './upload-pool.js';

let pool: UploadPool;
beforeEach(() => {
  vi.useFakeTimers();
  pool = new UploadPool({ maxBytes: 10, maxWaiting: 2, bytesPerTurn: Infinity });
  return () => vi.useRealTimers();
});

function upload(byteCount: number) {
  const sender = {
    socket: { bytesRead: 0 },
    isPaused: false,
    refusal: null as string | null,
    pause: () => {
      sender.isPaused = true;
      return () => void (sender.isPaused = false);
    },
    refuse: ({ code, message }: { code: string; message: string }) => void (sender.refusal = `${code}: ${message}`),
  };
  return Object.assign(sender, pool.reserve(sender, byteCount));
}

describe('a pool of uploads', () => {
  it('pauses what does not fit, and resumes in the order of arrival', () => {
    const [first, second, large, small] = [upload(5), upload(4), upload(8), upload(1)];
    const paused = () => [first, second, large, small].map(({ isPaused }) => isPaused);
    expect(paused()).toEqual([false, false, true, true]);
    first.release();
    first.release();
    expect(paused()).toEqual([false, false, true, true]);
    second.release();
    expect(paused()).toEqual([false, false, false, false]);
    expect([upload(1).isPaused, upload(1).isPaused]).toEqual([false, true]);
  });

  it('starts a burst of uploads over several turns, although all of them fit', () => {
    pool = new UploadPool({ maxBytes: 100, maxWaiting: 10, bytesPerTurn: 4 });
    const uploads = [upload(3), upload(3), upload(9), upload(1), upload(1)];
    const pausedCount = () => uploads.filter(({ isPaused }) => isPaused).length;
    uploads[0]?.release();
    expect(pausedCount()).toBe(3);
    vi.advanceTimersToNextTimer();
    expect(pausedCount()).toBe(2);
    vi.advanceTimersToNextTimer();
    expect(pausedCount()).toBe(0);
  });

  it('starts no upload while the node is behind, and resumes by itself', () => {
    let isBehind = true;
    pool = new UploadPool({ maxBytes: 10, maxWaiting: 2, bytesPerTurn: Infinity }, () => isBehind);
    const waiting = upload(1);
    vi.advanceTimersByTime(3 * BEHIND_CHECK_MS);
    expect(waiting.isPaused).toBe(true);
    isBehind = false;
    vi.advanceTimersByTime(BEHIND_CHECK_MS);
    expect(waiting.isPaused).toBe(false);
  });

  it('refuses at once when too many wait, and forgets a sender that has left', () => {
    const [, gone] = [upload(10), upload(1), upload(1)];
    expect(upload(1)).toMatchObject({
      isPaused: false,
      refusal: expect.stringMatching(/^OVERLOADED.* 10 bytes.* 2 more/),
    });
    gone.release();
    expect(upload(1)).toMatchObject({ isPaused: true, refusal: null });
  });

  it('refuses a sender that has waited too long, and lets its input be drained', () => {
    upload(10).arrived();
    const late = upload(1);
    vi.advanceTimersByTime(MAX_WAIT_MS - 1);
    expect(late.refusal).toBeNull();
    vi.advanceTimersByTime(1);
    expect(late).toMatchObject({ isPaused: false, refusal: expect.stringContaining(`waited ${MAX_WAIT_MS} ms`) });
  });

  it('takes the room of a slow sender only when another waits for it', () => {
    const [slow, steady, complete] = [upload(4), upload(3), upload(3)];
    complete.arrived();
    vi.advanceTimersByTime(5 * PROGRESS_INTERVAL_MS);
    expect(slow.refusal).toBeNull();
    const next = upload(4);
    slow.socket.bytesRead += MIN_PROGRESS_BYTES - 1;
    steady.socket.bytesRead += MIN_PROGRESS_BYTES;
    const last = upload(1);
    vi.advanceTimersByTime(PROGRESS_INTERVAL_MS);
    expect([slow, steady, complete].map(({ refusal }) => refusal)).toEqual([
      expect.stringContaining('less than'),
      null,
      null,
    ]);
    expect([next.isPaused, last.isPaused]).toEqual([false, true]);
  });
});
