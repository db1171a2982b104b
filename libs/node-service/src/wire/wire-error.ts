import { errorBody, type ErrorBody, type ErrorCode } from '@latchkey/contracts';
import { ReplicaError } from '@latchkey/replica';
import {
  MAX_CREDENTIALS,
  MAX_GRANTS_PER_ROLE,
  MAX_ROLES,
  MAX_LEASES,
  MAX_LEASES_FOR_HOLDS,
  MAX_READERS,
  MAX_READERS_PER_SESSION,
  MAX_ROLLOUT_PARTS,
  MAX_RUNNING_ROLLOUTS,
  MAX_RUNNING_PLANS,
  MAX_PLANS_PER_NAMESPACE,
  MAX_READ_BYTES,
  MAX_READ_RECORDS,
  MAX_SESSION_OUTCOME_BYTES,
  MAX_SESSION_OUTCOMES,
  type Refusal,
  type RefusalCode,
} from '@latchkey/state-machine';

/** An error response that is thrown up to the transport, where it becomes a frame or a status code. */
export class WireError extends Error {
  override readonly name = 'WireError';
  constructor(readonly body: ErrorBody) {
    super(body.message);
  }
}

export const wireError = (
  code: ErrorCode,
  message: string,
  details: Readonly<Record<string, unknown>> = {},
): WireError => new WireError(errorBody(code, message, details));

/** What a failed operation of the replica means to a client; null for anything else, which is a bug. */
export function errorBodyOfReplica(error: unknown): ErrorBody | null {
  if (error instanceof WireError) return error.body;
  if (!(error instanceof ReplicaError)) return null;
  switch (error.code) {
    case 'NO_LEADER':
      return errorBody('UNAVAILABLE', 'no leader at the moment; request not executed');
    case 'NOT_LEADER':
    case 'TRANSFER_FAILED':
      return errorBody('UNAVAILABLE', error.message);
    case 'MEMBERSHIP_REFUSED':
      // Tell a refusal that may pass in a moment from one that is final.
      return errorBody(error.retry === 'safe' ? 'UNAVAILABLE' : 'INVALID_ARGUMENT', error.message);
    case 'SHUTTING_DOWN':
      return errorBody('UNAVAILABLE', 'this node is stopping; request not executed');
    case 'OVERLOADED':
      return errorBody('OVERLOADED', error.message);
    case 'TOO_LARGE':
      return errorBody('TOO_LARGE', error.message);
    case 'OUTCOME_UNKNOWN':
      return errorBody('OUTCOME_UNKNOWN', `the request may or may not have been executed: ${error.message}`);
  }
}

const REFUSAL_MESSAGES: Readonly<Record<RefusalCode, string>> = {
  REVISION_MISMATCH: 'the key is not at the expected revision',
  KEY_NOT_FOUND: 'no such key',
  LEASE_NOT_FOUND: 'lease not found or expired',
  LEASE_EXISTS: 'this lease id is in use or was used before',
  LOCK_NOT_HELD: 'this lease neither holds the lock nor waits for it',
  COMPACTED: 'the requested revision has been compacted',
  FUTURE_REVISION: 'that revision does not exist yet',
  DUPLICATE_KEY: 'a transaction may write a key once only',
  TOO_LARGE: `the request reads more than the limit of ${MAX_READ_RECORDS} records or ${MAX_READ_BYTES} bytes`,
  TOO_MANY: `the session is at its limit of ${MAX_SESSION_OUTCOMES} unacknowledged writes or ${MAX_SESSION_OUTCOME_BYTES} bytes of responses`,
  QUOTA_EXCEEDED: 'storage quota exceeded: delete keys or raise LATCHKEY_QUOTA_BYTES',
  SESSION_NOT_FOUND: 'the session has ended; whether an earlier attempt took effect is not known',
  SEQUENCE_ACKNOWLEDGED: 'the response to this request was already acknowledged',
  ANSWER_FORGOTTEN: 'an earlier attempt was executed, but its response was too large to retain',
  IDEMPOTENCY_KEY_REUSED: 'the idempotency key was used before, for another request',
  INVALID_TTL: 'ttlMs: outside the allowed range',
  QUEUE_PLACE_LOST: 'the queue key was detached from its lease; delete it and acquire again',
  PERMITS_MISMATCH: 'the semaphore is in use with another permit count',
  LOCK_TERMS_DIFFER:
    'this lease already holds or awaits the lock with other options; release it first, or pass another caller',
  SCHEMA_VIOLATION: 'refused by the schema',
  SCHEMA_CHANGED: 'the schemas kept changing while the write was validated; nothing was written, retry later',
  BASIS_CHANGED: 'the settings changed meanwhile; nothing was written, retry later',
  OUT_OF_TURN: 'an earlier write of this client has not been executed yet; nothing was written, retry later',
  READERS_FULL: `the limit is ${MAX_READERS_PER_SESSION} reporting live settings per client and ${MAX_READERS} in the cluster; close some`,
  ROLLOUT_RUNNING: 'another check or roll-out is running in this namespace; wait for it, or abort it',
  ROLLOUTS_FULL: `the limit is ${MAX_RUNNING_ROLLOUTS} running roll-outs, with ${MAX_ROLLOUT_PARTS} keys and instances together; wait for others to end`,
  PLANS_FULL: `the limit is ${MAX_RUNNING_PLANS} plans at a time, ${MAX_PLANS_PER_NAMESPACE} in a namespace, with ${MAX_ROLLOUT_PARTS} keys and instances together; retry later`,
  NO_INSTANCES:
    'no running instance reads these settings with live(), so none can check the change; nothing was written',
  NO_LABELLED_INSTANCES: 'none of the instances that read these settings has all of the labels; nothing was written',
  ROLLOUT_NOT_FOUND: 'this namespace has no such roll-out',
  ROLLOUT_UNCHECKED: 'the instances are still checking the change; promote it after the check',
  ROLLOUT_PROMOTED: 'the roll-out has been promoted already; roll the settings back instead',
  ROLLOUT_ABORTED: 'the roll-out has been aborted; its status says why',
  UNAUTHENTICATED: 'the credentials were missing, revoked or expired when the write was ordered',
  PERMISSION_DENIED: 'the identity lacked a permission, or did not own the lease, when the write was ordered',
  AUTH_NOT_FOUND: 'no such role, grant, token or certificate subject',
  AUTH_EXISTS: 'authentication is already enabled',
  AUTH_FULL: `the limit is ${MAX_CREDENTIALS} tokens and certificate subjects, ${MAX_ROLES} roles, and ${MAX_GRANTS_PER_ROLE} grants per role; remove some first`,
  LAST_ADMIN:
    'this would remove the last administrator, or the last one that does not expire; create another admin token first, or force the change',
  MALFORMED: 'the command is inconsistent or could not be decoded',
};

/** The error for the cluster's lease limit. The state machine uses the same code for a session's limit. */
export const TOO_MANY_LEASES: ErrorBody = errorBody(
  'TOO_MANY',
  `the cluster is at its limit of ${MAX_LEASES} leases (sessions included); revoke some or let them expire`,
  { limit: 'leases', max: MAX_LEASES },
);

export const TOO_MANY_HOLDS: ErrorBody = errorBody(
  'TOO_MANY',
  `the cluster is at its limit of ${MAX_LEASES_FOR_HOLDS} leases for timed locks (sessions count too); release some holds or let them end`,
  { limit: 'leases', max: MAX_LEASES_FOR_HOLDS },
);

/** Refusals that the wire calls by another name. */
const WIRE_CODES: Readonly<Partial<Record<RefusalCode, ErrorCode>>> = {
  INVALID_TTL: 'INVALID_ARGUMENT',
  LOCK_TERMS_DIFFER: 'INVALID_ARGUMENT',
  QUEUE_PLACE_LOST: 'LOCK_NOT_HELD',
  ANSWER_FORGOTTEN: 'OUTCOME_UNKNOWN',
  SCHEMA_CHANGED: 'OVERLOADED',
  BASIS_CHANGED: 'OVERLOADED',
  OUT_OF_TURN: 'OVERLOADED',
  READERS_FULL: 'TOO_LARGE',
  ROLLOUT_RUNNING: 'CONFLICT',
  ROLLOUTS_FULL: 'CONFLICT',
  PLANS_FULL: 'OVERLOADED',
  NO_LABELLED_INSTANCES: 'NO_INSTANCES',
  ROLLOUT_NOT_FOUND: 'NOT_FOUND',
  ROLLOUT_UNCHECKED: 'CONFLICT',
  ROLLOUT_PROMOTED: 'CONFLICT',
  ROLLOUT_ABORTED: 'CONFLICT',
  AUTH_NOT_FOUND: 'NOT_FOUND',
  AUTH_EXISTS: 'CONFLICT',
  AUTH_FULL: 'CONFLICT',
  LAST_ADMIN: 'CONFLICT',
  MALFORMED: 'INVALID_ARGUMENT',
};

/** A refusal for which the proposing node has a more precise error than the replicated code gives. */
export type ExplainedRefusal = Refusal & { readonly error?: ErrorBody | undefined };

type SharedCode = Extract<RefusalCode, ErrorCode>;

/** Converts a refusal of the state machine to an error response. */
export function errorBodyOfRefusal(refusal: ExplainedRefusal): ErrorBody {
  if (refusal.error !== undefined) return refusal.error;
  // A code without an entry in WIRE_CODES is an ErrorCode itself.
  const code = WIRE_CODES[refusal.code] ?? (refusal.code as SharedCode);
  const body = errorBody(code, REFUSAL_MESSAGES[refusal.code], detailsOf(refusal));
  return refusal.code === 'ANSWER_FORGOTTEN' ? { ...body, retry: 'never' } : body;
}

function detailsOf({ code, revisionDetail }: Refusal): Readonly<Record<string, unknown>> {
  if (code === 'TOO_MANY') return { limit: 'sessionWrites', max: MAX_SESSION_OUTCOMES };
  if (code === 'INVALID_TTL') return { field: 'ttlMs' };
  // The remembered refusal of a repeated request, which this node's schemas do not explain.
  if (code === 'SCHEMA_VIOLATION') return { violations: [], violationCount: 0 };
  if (revisionDetail === null) return {};
  if (code === 'ROLLOUT_RUNNING') return { rolloutId: revisionDetail };
  return code === 'COMPACTED' ? { compactRevision: revisionDetail } : { currentRevision: revisionDetail };
}
