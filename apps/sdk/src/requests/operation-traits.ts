import { OPERATIONS, type ClientRequest, type OperationKind } from '@latchkey/contracts';

/**
 * A small read that only a node which can serve responds to. Any client may ask for a lease that does not exist, and the
 * node must catch up with the leader to respond.
 */
export const SERVICE_PROBE = { op: 'leaseInfo', id: '7fffffffffffffff' } as const;

/**
 * Whether the request is sent no matter how many are pending. Others may be waiting for it: for a session, for the
 * start of a watch, or for proof that the node is alive. No session remembers its outcome.
 */
export function isOutsideWindow(request: ClientRequest): boolean {
  const { op } = request;
  // An application may release more timed holds at once than a node accepts on one connection. Extensions have their own limit.
  if (op === 'holdRelease') return false;
  if (op === 'watch') return request.fromRevision === undefined;
  return request === SERVICE_PROBE || op === 'status' || OPERATIONS[op].kind === 'idempotentWrite';
}

/** Whether the request only renews a lease or checks on one or on the node, so that its place among the others does not matter. */
export const isSignOfLife = ({ op }: ClientRequest): boolean =>
  op === 'leaseKeepAlive' || op === 'leaseRetime' || op === 'leaseInfo' || op === 'status';

const LOCK_OPERATIONS: ReadonlySet<ClientRequest['op']> = new Set([
  'acquire',
  'cancel',
  'release',
  'holdRelease',
  'forceRelease',
  'leaseRetime',
  'leaseRevoke',
]);

/** Whether a delay costs more than the deadline shows: a hold can expire, a signal can abort, and others wait for the lock. */
export const isLockCall = ({ op }: ClientRequest): boolean => LOCK_OPERATIONS.has(op);

/** Whether the request may use the reserve, because it is needed to end an overload, or frees something on a node. */
export function mayUseReserve(request: ClientRequest): boolean {
  const { op } = request;
  return op === 'release' || op === 'holdRelease' || op === 'cancel' || op === 'unwatch' || isOutsideWindow(request);
}

/**
 * Whether a follower would have to ask the leader for this request, so that the client is better off connected to the
 * leader. The session's own requests do not count, because every client sends them. So a client that only watches stays
 * where it is, and watchers stay spread over the nodes.
 */
export function isForLeader(request: ClientRequest): boolean {
  const { kind } = OPERATIONS[request.op];
  if (kind === 'sessionWrite' || kind === 'leaseWrite') return true;
  return (request.op === 'get' || request.op === 'range') && request.consistency !== 'serializable';
}

/**
 * Whether the request needs a leader. A response that a node gives by itself proves nothing about its ability to serve.
 */
export function needsLeader({
  kind,
  request,
}: {
  readonly kind: OperationKind;
  readonly request: ClientRequest;
}): boolean {
  if (kind !== 'read') return kind !== 'connection';
  return request.op !== 'status' && !('consistency' in request && request.consistency === 'serializable');
}
