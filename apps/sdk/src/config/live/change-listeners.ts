import { checked, REQUIRED_FUNCTION } from '../../options/option-checks.js';
import { inBackground } from '../../waiting/background.js';
import type { Sleeps } from '../../waiting/sleeps.js';

type Listener<Event> = (event: Event) => unknown;
/** A listener's last call. `busy` resolves when that has ended or exceeded the time limit. */
type Turn<Event> = { event: Event | null; busy: Promise<unknown> | null };

/** The calls of each async listener take turns, as those of `apply` do. Otherwise the one for an older value could finish last. */
export class ChangeListeners<Event extends object> {
  readonly #turns = new Map<Listener<Event>, Turn<Event>>();
  #newest: Event | null = null;

  /** @param limitMs after which a call no longer holds up the next, so that one which hangs cannot block a kill switch */
  constructor(
    private readonly sleeps: Sleeps,
    private readonly limitMs: number,
  ) {}

  /** The calls that the next event would have to wait for. */
  get running(): readonly Promise<unknown>[] {
    return Array.from(this.#turns.values()).flatMap(({ busy }) => busy ?? []);
  }

  /** Returns a function that removes the listener. */
  add(listener: Listener<Event>): () => void {
    checked('on', 'listener', REQUIRED_FUNCTION, listener);
    if (!this.#turns.has(listener)) this.#turns.set(listener, { event: null, busy: null });
    return () => this.#turns.delete(listener);
  }

  /** Returns the outcome of each listener. One that is busy skips the event if a newer one comes before its turn. */
  call(event: Event): readonly Promise<void>[] {
    this.#newest = event;
    return Array.from(this.#turns, ([listener, turn]) => inBackground(() => this.#callInTurn(listener, turn, event)));
  }

  clear(): void {
    this.#turns.clear();
  }

  async #callInTurn(listener: Listener<Event>, turn: Turn<Event>, event: Event | null): Promise<void> {
    while (turn.busy !== null) await turn.busy;
    if (event === null || event !== this.#newest || this.#turns.get(listener) !== turn) return;
    turn.event = event;
    const result = listener(event);
    if (typeof Object(result).then !== 'function') return;
    const call = Promise.resolve(result);
    turn.busy = this.sleeps.outlasts(call, this.limitMs).then(() => (turn.busy = null));
    try {
      await call;
    } finally {
      // This call has outlasted its limit, and may have undone the work of a later one.
      if (turn.event !== event) await this.#callInTurn(listener, turn, turn.event);
    }
  }
}
