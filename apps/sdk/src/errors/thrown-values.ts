// Reads what an application has thrown, which can be any value.

/** Getters, proxies and `toString` can all throw. */
export function orUndefined<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

export const fieldOf = (value: unknown, name: string): unknown => orUndefined(() => Object(value)[name]);

/** Whether the error is only how a function stopped when its signal aborted. */
export const isCausedBy = (signal: AbortSignal, error: unknown): boolean =>
  signal.aborted &&
  (error === signal.reason || ['AbortError', 'CanceledError'].some((name) => name === fieldOf(error, 'name')));
