import { setMaxListeners } from 'node:events';
import type { ClientCore } from '../client-core.js';
import { perClient } from './per-client.js';

type Work = {
  readonly label: string;
  /** It stops before the shutdown hooks even with `keep`. */
  readonly stopsEarly?: boolean;
  stop(mode: 'keep' | 'stop' | 'wait'): Promise<void>;
};

/** A call of `job(name).run()` that waits for its answer. */
export type OwnRequest = { readonly name: string; readonly isDuringShutdown: boolean; isLeftToOthers: boolean };

/** Lets the Nest module reach the jobs and groups that providers have started through a client. */
export class StartedWork {
  static readonly of: (core: ClientCore) => StartedWork = perClient(() => new StartedWork());
  readonly all: Set<Work> = new Set();
  /** Aborts when the application's shutdown begins. */
  readonly shutdown: AbortController = new AbortController();
  readonly requests: Set<OwnRequest> = new Set();

  private constructor() {
    setMaxListeners(0, this.shutdown.signal);
  }

  /** Call the result when the work has ended. */
  add(work: Work): () => void {
    this.all.add(work);
    return () => void this.all.delete(work);
  }
}
