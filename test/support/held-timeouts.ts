import { vi } from 'vitest';

export type HeldTimeouts = Disposable & {
  readonly fire: () => void;
};

const NEVER_MS = 2 ** 31 - 1;

/** Timers of exactly this delay fire only on command. All others run in real time, so a node in the test's process keeps working. */
export function holdTimeouts(delayMs: number): HeldTimeouts {
  const { setTimeout: set, clearTimeout: clear } = globalThis;
  const held = new Map<unknown, () => void>();
  vi.stubGlobal('setTimeout', (callback: (...args: unknown[]) => void, ms?: number, ...args: unknown[]) => {
    if (ms !== delayMs) return set(callback, ms, ...args);
    const timer = set(() => undefined, NEVER_MS).unref();
    held.set(timer, () => callback(...args));
    return timer;
  });
  vi.stubGlobal('clearTimeout', (timer: NodeJS.Timeout) => {
    held.delete(timer);
    clear(timer);
  });
  return {
    fire: () => {
      for (const [timer, callback] of new Map(held)) if (held.delete(timer)) callback();
    },
    [Symbol.dispose]: () => void vi.unstubAllGlobals(),
  };
}
