import { setMaxListeners } from 'node:events';
import { DenseSet } from '../dense-set.js';
import { runHolding } from '../locks/call-chain.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { Work, type WorkFacts } from './work.js';

/** A call of `job(name).run()` that waits for its answer. */
export type OwnRequest = { readonly name: string; readonly isDuringShutdown: boolean; isLeftToOthers: boolean };

/** The register of what a client runs for its application. `shutdown()`, `close()` and the Nest module read it. */
export class StartedWork {
  /** Aborts when the application's shutdown begins: in `shutdown()`, or before the hooks of Nest. */
  readonly shutdown: AbortController = new AbortController();
  /** Aborts when `shutdown()` is called. No job or group starts after that. */
  readonly ending: AbortController = new AbortController();
  readonly requests: Set<OwnRequest> = new Set();
  readonly #all = new DenseSet<Work>();
  #count = 0;

  constructor() {
    setMaxListeners(0, this.shutdown.signal, this.ending.signal);
  }

  /** Oldest first. */
  get all(): readonly Work[] {
    return [...this.#all].sort((one, other) => one.serial - other.serial);
  }

  has(work: Work): boolean {
    return this.#all.has(work);
  }

  add(facts: WorkFacts): Work {
    return new Work(this.#all, (this.#count += 1), facts);
  }

  /** Calls a function of the application. A shutdown waits for it, and lets it wait for further locks. */
  call<Result>(name: string, entry: HeldEntry | undefined, task: () => Promise<Result> | Result): Promise<Result> {
    return runHolding({ client: this, entry: null, work: this.add({ kind: 'function', name, entry }) }, task);
  }
}
