import { isOrderedWrite, type ClientRequest, type WireOperation, type WireRange } from '@latchkey/contracts';
import type { PendingRequest } from './pending-request.js';

const CONFIG_PREFIX = 'config/';

/**
 * The unanswered writes of settings that a node plans first, such as imports. The cluster does not order them, so each
 * waits for the earlier writes that may change the same settings, and such later ones wait for it.
 */
export class PlannedWrites {
  /** With their scopes, in the order of the calls. */
  readonly #scopes = new Map<PendingRequest, string>();
  /** The writes that have had their turn, so that a retry needs no search. */
  readonly #cleared = new WeakSet<PendingRequest>();

  get isEmpty(): boolean {
    return this.#scopes.size === 0;
  }

  add(pending: PendingRequest): void {
    const scope = isPlanned(pending) ? scopeOf(pending) : null;
    if (scope !== null) this.#scopes.set(pending, scope);
  }

  remove(pending: PendingRequest): void {
    this.#scopes.delete(pending);
  }

  /** Whether a request must wait for the response to an earlier write. @param last the newest write that the cluster orders */
  holdsBack(pending: PendingRequest, last: PendingRequest | null): boolean {
    const isOwn = this.#scopes.has(pending);
    if (this.#cleared.has(pending) || !(isOwn || isOrderedWrite(pending.request.op))) return false;
    const own = scopeOf(pending);
    for (const [other, scope] of this.#scopes) if (other.rank < pending.rank && overlap(own, scope)) return true;
    for (let other = isOwn ? last : null; other !== null; other = other.earlier)
      if (other.rank < pending.rank && overlap(own, scopeOf(other))) return true;
    this.#cleared.add(pending);
    return false;
  }
}

/** A dry run stores nothing, and can take as long as a check of the fleet. But that of an undo chooses the change to take back. */
function isPlanned({ kind, request }: PendingRequest): boolean {
  if (kind !== 'sessionWrite' || !('namespace' in request)) return false;
  return !('dryRun' in request && request.dryRun) || (request.op === 'configUndo' && request.check !== true);
}

const overlap = (one: string | null, other: string | null): boolean =>
  one !== null && other !== null && (one.startsWith(other) || other.startsWith(one));

/** The text with which the keys of all settings in a write start. Null if it has none. */
function scopeOf({ request }: PendingRequest): string | null {
  try {
    const prefixes = prefixesOf(request).filter((each) => overlap(each, CONFIG_PREFIX));
    return prefixes.length === 0 ? null : prefixes.reduce(commonPrefix);
  } catch {
    // It is malformed, which is for the node to say.
    return null;
  }
}

/** A key ends with a slash, because a setting may replace those above and below it, but not one with a longer name. */
function prefixesOf(request: ClientRequest | WireOperation): readonly string[] {
  if ('namespace' in request) {
    const prefix = `${CONFIG_PREFIX}${request.namespace}/`;
    return 'changes' in request ? request.changes.map(({ key }) => `${prefix}${key}/`) : [prefix];
  }
  if (request.op === 'put') return [`${request.key}/`];
  if (request.op === 'txn')
    return [
      ...request.compare.map(({ range }) => prefixOf(range)),
      ...[...request.success, ...request.failure].flatMap(prefixesOf),
    ];
  return 'range' in request ? [prefixOf(request.range)] : [];
}

function prefixOf(range: WireRange): string {
  if ('key' in range) return `${range.key}/`;
  return 'prefix' in range ? range.prefix : commonPrefix(range.from, range.to);
}

function commonPrefix(one: string, other: string): string {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length += 1;
  return one.slice(0, length);
}
