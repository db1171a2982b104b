import type { ClientRequest, ClientResult, ErrorBody, OperationName, OPERATIONS } from '@latchkey/contracts';
import type { Command, LeaseId, Need, Outcome } from '@latchkey/state-machine';
import { CLUSTER_HANDLERS } from '../handlers/cluster-handlers.js';
import { CONFIG_HANDLERS } from '../handlers/config-handlers.js';
import { INSTANCE_HANDLERS } from '../handlers/instance-handlers.js';
import { PROBLEM_HANDLERS } from '../handlers/problem-handlers.js';
import { KV_HANDLERS } from '../handlers/kv-handlers.js';
import { LEASE_HANDLERS } from '../handlers/lease-handlers.js';
import { LOCK_HANDLERS } from '../handlers/lock-handlers.js';
import { errorOfRefused, hasIfRevision, usedBefore } from '../wire/recalled-outcome.js';
import { WireError } from '../wire/wire-error.js';
import type { CommandHandler, DirectHandler, Handlers, ReadHandler, RunHandler } from '../handlers/handler.js';
import { ROLLOUT_HANDLERS } from '../handlers/rollout-handlers.js';

const HANDLERS = {
  ...KV_HANDLERS,
  ...INSTANCE_HANDLERS,
  ...PROBLEM_HANDLERS,
  ...LEASE_HANDLERS,
  ...LOCK_HANDLERS,
  ...CONFIG_HANDLERS,
  ...ROLLOUT_HANDLERS,
  ...CLUSTER_HANDLERS,
} satisfies Handlers<typeof OPERATIONS>;

type Member = 'toCommand' | 'toResult' | 'needs' | 'read' | 'respond' | 'run';
type NameWith<Key extends Member> = {
  [Name in OperationName]: (typeof HANDLERS)[Name] extends Record<Key, unknown> ? Name : never;
}[OperationName];
type AnyHandler<Name extends OperationName> = CommandHandler<Name> &
  ReadHandler<Name> &
  DirectHandler<Name> &
  RunHandler<Name>;

/** A request whose handler has this member. */
export type RequestWith<Key extends Member> = ClientRequest<NameWith<Key>>;
export type Answer = { readonly result: ClientResult } | { readonly error: ErrorBody };

export const isHandledBy = <Key extends Member>(key: Key, request: ClientRequest): request is RequestWith<Key> =>
  key in HANDLERS[request.op];

/** The compiler cannot see that a request goes to the handler of its own operation, so this is the one cast. */
export const handlerOf = <Key extends Member>({
  op,
}: RequestWith<Key>): Pick<AnyHandler<OperationName>, Key | 'isConditional' | 'settingsOf'> =>
  HANDLERS[op as OperationName] as unknown as AnyHandler<OperationName>;

export const needsOfRequest = (request: RequestWith<'needs'>): readonly Need[] =>
  handlerOf<'needs'>(request).needs(request);

/** `newLeaseId` serves a grant that chose no id itself. */
export const commandOf = (request: RequestWith<'toCommand'>, newLeaseId: () => LeaseId): Command =>
  handlerOf<'toCommand'>(request).toCommand(request, newLeaseId);

/**
 * Converts an outcome to the response for its request. For a grant, `leaseRemainingMs` gives a lower bound on the
 * lease's remaining time.
 */
export function answerOf(
  request: RequestWith<'toResult'>,
  outcome: Outcome,
  leaseRemainingMs: (ttlMs: number) => number,
): Answer {
  const { toResult, isConditional = hasIfRevision } = handlerOf<'toResult'>(request);
  if (outcome.type === 'refused') return { error: errorOfRefused(outcome, isConditional(request)) };
  const result = toResult(outcome, request, leaseRemainingMs);
  if (result === null) return { error: usedBefore(outcome) };
  return result instanceof WireError ? { error: result.body } : { result };
}
