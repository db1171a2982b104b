import type { StateReader } from '@latchkey/state-machine';
import { inLaterTurn } from './turns.js';
import { copyRecords, groupNames, jobNames } from './copy-records.js';
import type { Item, Summarize, Summary } from './messages.js';

/** These apply to jobs and to groups separately, so that neither can crowd out the other. */
export const MAX_READ_SUBJECTS = 20_000;
const MAX_READING_MS = 20_000;
const MAX_MESSAGE_ITEMS = 500;
const MAX_MESSAGE_CHARACTERS = 256 * 1024;

export type Reading = {
  /** Those that need attention come first. */
  readonly summaries: readonly Summary[];
  readonly isComplete: boolean;
  /** The node's revision when it began. */
  readonly revision: number;
};

/** Reads this node's applied state without a read barrier, so it needs no leader. */
export async function takeReading(reader: StateReader, summarize: Summarize, isOverQuota: boolean): Promise<Reading> {
  const { revision } = reader;
  const [troubled, others] = [new Array<Summary>(), new Array<Summary>()];
  let isComplete = true;
  for (const kind of ['job', 'group'] as const) {
    const source = itemsOf(reader, kind, isOverQuota);
    for (let end: boolean | null = null; end === null;) {
      const items: Item[] = [];
      end = await inLaterTurn((hasTime) => fill(items, source, hasTime));
      if (end === false) isComplete = false;
      if (items.length > 0)
        for (const each of await summarize(items)) (each.needsAttention ? troubled : others).push(each);
    }
  }
  return { summaries: troubled.concat(others), isComplete, revision };
}

/** Returns whether it has covered all subjects. */
function* itemsOf(reader: StateReader, kind: Summary['kind'], isOverQuota: boolean): Generator<Item | null, boolean> {
  const endMs = performance.now() + MAX_READING_MS;
  let count = 0;
  for (const name of kind === 'job' ? jobNames(reader) : groupNames(reader)) {
    if (name !== null) count += 1;
    if (count > MAX_READ_SUBJECTS || performance.now() > endMs) return false;
    yield null;
    if (name !== null) yield* copyRecords(reader, { kind, name }, isOverQuota);
  }
  return true;
}

/** Fills one message. Returns the source's result, or null if it has more. */
function fill(items: Item[], source: Iterator<Item | null, boolean>, hasTime: () => boolean): boolean | null {
  let characters = 0;
  do {
    const { done, value } = source.next();
    if (done === true) return value;
    if (value === null) continue;
    items.push(value);
    if ('key' in value) characters += value.key.length + (value.value?.length ?? 0);
  } while (items.length < MAX_MESSAGE_ITEMS && characters < MAX_MESSAGE_CHARACTERS && hasTime());
  return null;
}
