import { inBackground } from './waiting/background.js';
import { checked, REQUIRED_FUNCTION } from './options/option-checks.js';
import { warnOnce } from './options/option-warnings.js';

export type ClientEvents = {
  sessionJeopardy: { readonly remainingMs: number };
  sessionLost: { readonly error: Error };
  historyChanged: { readonly reason: string };
  connected: { readonly endpoint: string };
  disconnected: { readonly endpoint: string; readonly reason: string };
};

/** Reports a listener's failure as a process warning. */
export function warnOfListener(name: string, error: unknown): void {
  warnOnce('LATCHKEY_LISTENER_FAILED', `a "${name}" listener failed: ${String(error)}`);
}

/** Listeners by event name. One that throws or rejects is reported, and stops neither the others nor the process. */
export class EventHub<Events extends object> {
  readonly #listeners = new Map<keyof Events, Set<(event: never) => unknown>>();

  /** Returns a function that removes the listener. */
  on<Name extends keyof Events>(name: Name, listener: (event: Events[Name]) => void): () => void {
    checked('on', 'listener', REQUIRED_FUNCTION, listener);
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners);
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  hasListener(name: keyof Events): boolean {
    return (this.#listeners.get(name)?.size ?? 0) > 0;
  }

  emit<Name extends keyof Events & string>(name: Name, event: Events[Name]): void {
    // `on` put it under this name, so it takes this event.
    for (const listener of this.#listeners.get(name) ?? [])
      inBackground(async () => (listener as (event: Events[Name]) => unknown)(event)).catch((error: unknown) =>
        warnOfListener(name, error),
      );
  }
}
