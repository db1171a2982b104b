import type { ClientRequest, WireOperation, WireRange } from '@latchkey/contracts';
import type { PendingRequest } from './pending-request.js';

/**
 * The unanswered writes of settings that a node plans first, such as imports. The cluster does not order them, so each waits
 * for the earlier writes of its namespace, and the later ones wait for it. Other namespaces and keys are not delayed.
 */
export class PlannedWrites {
  /** In the order of the calls. */
  readonly #byNamespace = new Map<string, Set<PendingRequest>>();

  get isEmpty(): boolean {
    return this.#byNamespace.size === 0;
  }

  add(pending: PendingRequest): void {
    const namespace = namespaceOf(pending);
    if (namespace !== null) this.#byNamespace.set(namespace, (this.#of(namespace) ?? new Set()).add(pending));
  }

  remove(pending: PendingRequest): void {
    const namespace = namespaceOf(pending);
    if (namespace !== null && this.#of(namespace)?.delete(pending) && this.#of(namespace)?.size === 0)
      this.#byNamespace.delete(namespace);
  }

  /** Whether a write that the cluster orders must wait for a planned one. */
  holdsBack({ request, rank }: PendingRequest): boolean {
    for (const [namespace, [first]] of this.#byNamespace)
      if (first !== undefined && first.rank < rank && touches(request, namespace)) return true;
    return false;
  }

  /** Whether this is a planned write that must wait. @param last the newest write that the cluster orders */
  isHeldBack(pending: PendingRequest, last: PendingRequest | null): boolean {
    const namespace = namespaceOf(pending);
    if (namespace === null) return false;
    const [first] = this.#of(namespace) ?? [];
    if (first !== pending) return true;
    for (let other = last; other !== null; other = other.earlier)
      if (other.rank < pending.rank && touches(other.request, namespace)) return true;
    return false;
  }

  #of(namespace: string): Set<PendingRequest> | undefined {
    return this.#byNamespace.get(namespace);
  }
}

/** A dry run stores nothing, and can take as long as a check of the fleet. But that of an undo chooses the change to take back. */
function namespaceOf({ kind, request }: PendingRequest): string | null {
  if (kind !== 'sessionWrite' || !('namespace' in request)) return null;
  const isDryRun = 'dryRun' in request && request.dryRun;
  const choosesChange = request.op === 'configUndo' && request.check !== true;
  return isDryRun && !choosesChange ? null : (request.namespace ?? null);
}

function touches(request: ClientRequest | WireOperation, namespace: string): boolean {
  const prefix = `config/${namespace}/`;
  if (request.op === 'put') return request.key.startsWith(prefix);
  if (request.op === 'delete') return overlaps(request.range, prefix);
  if (request.op !== 'txn') return 'namespace' in request && request.namespace === namespace;
  const { compare, success, failure } = request;
  return (
    compare.some(({ range }) => overlaps(range, prefix)) ||
    [...success, ...failure].some((each) => touches(each, namespace))
  );
}

function overlaps(range: WireRange, prefix: string): boolean {
  if ('key' in range) return range.key.startsWith(prefix);
  return !('prefix' in range) || range.prefix.startsWith(prefix) || prefix.startsWith(range.prefix);
}
