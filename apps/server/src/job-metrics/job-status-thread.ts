import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import type { Summarize } from './messages.js';
import { afterWholeTurn } from './turns.js';

/** The path resolves both from this file and from a chunk of the bundle. */
const WORKER_FILE = new URL('../job-metrics/job-status.worker.js', import.meta.url);
const MAX_SILENCE_MS = 30_000;

export type StatusThread = { readonly summarize: Summarize; end(): void };

/** The first use of a time zone takes 20 ms, and cannot be divided. Nor can the evaluation of a schedule. */
export async function startStatusThread(): Promise<StatusThread> {
  // A thread cannot load TypeScript sources, or a part of an embedding application's bundle.
  if (!existsSync(WORKER_FILE))
    return { summarize: (await import('./summarizer.js')).createSummarizer(), end: () => undefined };
  await afterWholeTurn();
  const worker = new Worker(WORKER_FILE, { execArgv: [], env: {}, resourceLimits: { maxYoungGenerationSizeMb: 8 } });
  const ended = new AbortController();
  const end = (reason?: unknown): void => {
    ended.abort(reason);
    void worker.terminate();
  };
  worker.on('error', end).unref();
  return {
    end,
    summarize: async (items) => {
      const timer = setTimeout(() => end(`its thread was silent for ${MAX_SILENCE_MS} ms`), MAX_SILENCE_MS);
      try {
        worker.postMessage(items);
        return (await once(worker, 'message', { signal: ended.signal }))[0];
      } catch (error) {
        throw ended.signal.reason ?? error;
      } finally {
        clearTimeout(timer);
      }
    },
  };
}
