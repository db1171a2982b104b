import type { PendingRequest } from './pending-request.js';

type FollowUp = { readonly pending: PendingRequest; readonly after: number };

/**
 * Requests that are sent once all earlier ones have settled. They get their ids only then. With ids they would wait for
 * each other, one commit at a time, and keep other requests out of the window.
 */
export class FollowUps {
  /** The waiting requests, in order of `after`. */
  #waiting: FollowUp[] = [];

  get size(): number {
    return this.#waiting.length;
  }

  add(followUp: FollowUp): void {
    this.#waiting.push(followUp);
  }

  takeDue(acknowledgedThrough: number): readonly PendingRequest[] {
    const firstEarly = this.#waiting.findIndex(({ after }) => after > acknowledgedThrough);
    return this.#waiting.splice(0, firstEarly < 0 ? this.#waiting.length : firstEarly).map(({ pending }) => pending);
  }

  takeOfSession(session: string): readonly PendingRequest[] {
    const taken = this.#waiting.filter(({ pending }) => pending.session === session);
    if (taken.length > 0) this.#waiting = this.#waiting.filter(({ pending }) => pending.session !== session);
    return taken.map(({ pending }) => pending);
  }

  takeAll(): readonly PendingRequest[] {
    return this.takeDue(Number.POSITIVE_INFINITY);
  }
}
