import { setMaxListeners } from 'node:events';
import type { ClientCore } from '../client-core.js';
import { perClient } from './per-client.js';
import { RunningWork } from './waiting.js';

/** `stop` and `wait` come before the application's shutdown hooks, and `last` after them. */
export type StopMode = 'stop' | 'wait' | 'last';
type Work = { readonly label: string; stop(mode: StopMode): Promise<void> };

/** Lets the Nest module reach the jobs and groups that providers have started through a client. */
export class StartedWork {
  static readonly of: (core: ClientCore) => StartedWork = perClient(() => new StartedWork());
  readonly all: Set<Work> = new Set();
  /** Aborts when the application's shutdown begins. */
  readonly shutdown: AbortController = new AbortController();
  /** Labelled with the jobs for whose requested runs this client waits. */
  readonly requests: RunningWork = new RunningWork();

  private constructor() {
    setMaxListeners(0, this.shutdown.signal);
  }

  /** Call the result when the work has ended. */
  add(work: Work): () => void {
    this.all.add(work);
    return () => void this.all.delete(work);
  }
}
