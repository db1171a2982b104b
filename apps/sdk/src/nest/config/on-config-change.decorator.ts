import type { RevealOptions } from '../../config/secrets/reveal.js';
import { hasCode } from '../../errors/latchkey-error.js';
import type { WatchStream } from '../../watch/watch-stream.js';
import { logFailure } from '../logging.js';
import { addTrigger } from '../triggers.js';
import { sleep } from '../waiting.js';
import type { Namespaces } from './config-source.js';

const RETRY_DELAY_MS = 1_000;

/** Calls the method on every replica with each change of a key that begins with `prefix`, one call at a time and in order. */
export function OnConfigChange(
  namespace: Namespaces,
  prefix: string = '',
  { reveal = false }: RevealOptions = {},
): MethodDecorator {
  return (target, key) => addTrigger(target, key, { decorator: 'OnConfigChange', namespace, prefix, reveal });
}

/** Retries while the cluster is down: a watch of layers begins with a read, which can time out. */
export async function openWithRetries(
  watch: () => WatchStream<unknown>,
  stopping: AbortSignal,
): Promise<AsyncIterable<unknown> | []> {
  while (!stopping.aborted) {
    try {
      const changes = watch();
      await changes.opened;
      return changes;
    } catch (error) {
      if (!stopping.aborted && !hasCode(error, 'UNAVAILABLE', 'OVERLOADED')) throw error;
    }
    await sleep(RETRY_DELAY_MS, stopping);
  }
  return [];
}

export async function deliverChanges(
  changes: AsyncIterable<unknown> | [],
  label: string,
  call: (change: unknown) => unknown,
): Promise<void> {
  for await (const change of changes) {
    try {
      await call(change);
    } catch (error) {
      logFailure(`${label} failed`, error);
    }
  }
}
