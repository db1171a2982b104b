import { isOrderedWrite, type ClientRequest, type WireOperation, type WireRange } from '@latchkey/contracts';
import type { PendingRequest } from './pending-request.js';

const CONFIG_PREFIX = 'config/';
/** "0" follows "/". */
const CONFIG_END = 'config0';

/**
 * The unanswered writes of settings that a node plans first, such as imports. The cluster does not order them, so each
 * waits for the earlier writes of settings, and later ones wait for it. That holds across keys and namespaces, because
 * one validator may read them all.
 */
export class PlannedWrites {
  readonly #writes = new Set<PendingRequest>();
  /** The writes that have had their turn, so that a retry needs no search. */
  readonly #cleared = new WeakSet<PendingRequest>();

  get isEmpty(): boolean {
    return this.#writes.size === 0;
  }

  get size(): number {
    return this.#writes.size;
  }

  all(): Iterable<PendingRequest> {
    return this.#writes;
  }

  add(pending: PendingRequest): void {
    if (isPlanned(pending)) this.#writes.add(pending);
  }

  remove(pending: PendingRequest): void {
    this.#writes.delete(pending);
  }

  /** Whether the request is a write of settings, and the client has a planned one. */
  takesTurns(pending: PendingRequest): boolean {
    if (this.isEmpty) return false;
    return this.#writes.has(pending) || (isOrderedWrite(pending.request.op) && namesSettings(pending.request));
  }

  /** Whether a request must wait for the response to an earlier write. @param last the newest write that the cluster orders */
  holdsBack(pending: PendingRequest, last: PendingRequest | null): boolean {
    if (!this.takesTurns(pending) || this.#cleared.has(pending)) return false;
    for (const other of this.#writes) if (other.rank < pending.rank) return true;
    for (let other = this.#writes.has(pending) ? last : null; other !== null; other = other.earlier)
      if (other.rank < pending.rank && namesSettings(other.request)) return true;
    this.#cleared.add(pending);
    return false;
  }
}

/** A dry run stores nothing, and can take as long as a check of the fleet. But that of an undo chooses the change to take back. */
function isPlanned({ kind, request }: PendingRequest): boolean {
  if (kind !== 'sessionWrite' || !('namespace' in request)) return false;
  return !('dryRun' in request && request.dryRun) || (request.op === 'configUndo' && request.check !== true);
}

export function namesSettings(request: ClientRequest | WireOperation): boolean {
  try {
    if (request.op === 'put') return hasSettings(request);
    if (request.op !== 'txn') return 'range' in request ? hasSettings(request.range) : 'namespace' in request;
    const { compare, success, failure } = request;
    return compare.some(({ range }) => hasSettings(range)) || [...success, ...failure].some(namesSettings);
  } catch {
    // It is malformed, which is for the node to say.
    return false;
  }
}

function hasSettings(range: WireRange): boolean {
  if ('key' in range) return range.key.startsWith(CONFIG_PREFIX);
  if ('prefix' in range) return range.prefix.startsWith(CONFIG_PREFIX) || CONFIG_PREFIX.startsWith(range.prefix);
  return range.from < CONFIG_END && range.to > CONFIG_PREFIX;
}
