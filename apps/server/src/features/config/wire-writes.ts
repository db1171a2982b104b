import { MAX_CHANGE_KEYS } from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import { eventLoopScheduler, mapInSteps, oneStep, type Steps } from '@latchkey/scheduler';
import { isWide } from '../../json/json-outline.js';
import { configBytes } from './values/config-key.js';

/**
 * Converts the writes of a body, checks the request and executes it. With 10,000 writes, each of these steps takes tens
 * of milliseconds, so they do not share a turn of the event loop.
 */
export async function executeWrites<Request, Result>(
  changes: readonly unknown[],
  parse: (writes: readonly unknown[]) => Request,
  execute: (request: Request) => Promise<Result>,
): Promise<Result> {
  const writes = await eventLoopScheduler.run(wireWrites(changes));
  const request = await eventLoopScheduler.run(oneStep(() => parse(writes)));
  return eventLoopScheduler.run(oneStep(() => execute(request)));
}

/**
 * Converts the writes. Those that validation will refuse anyway are left as they are, because copying megabytes of them
 * would be slow.
 */
function* wireWrites(changes: readonly unknown[]): Steps<readonly unknown[]> {
  if (changes.length > MAX_CHANGE_KEYS) return changes;
  const wide = changes.findIndex(isWide);
  const narrow = wide < 0 ? changes : changes.slice(0, wide);
  const writes = yield* mapInSteps(narrow.entries(), ([index, write]) => wireWrite(write, index));
  return wide < 0 ? writes : [...writes, changes[wide]];
}

/** The other fields are checked with the request. */
function wireWrite(write: unknown, index: number): object {
  const {
    value,
    delete: isDeletion,
    ...others
  }: Record<string, unknown> = typeof write === 'object' ? { ...write } : {};
  if (value !== undefined && isDeletion === undefined) return { ...others, value: configBytes(value) };
  if (value === undefined && isDeletion === true) return { ...others, value: null };
  const field = `changes[${index}]`;
  throw wireError('INVALID_ARGUMENT', `${field}: must have either a value or "delete": true`, { field });
}
