import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext } from './apply-context.js';
import { at } from '../at.js';
import { executeCommand } from './command-execution.js';
import { encodeCommandBatch } from '../codec/command-batch-codec.js';
import type { Command, CommandBatch, CommandOrigin } from '../commands.js';
import type { LeaseId } from '../ids.js';
import { assertNever } from '../invariant.js';
import type { Outcome } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { StateHash } from '../state-hash.js';
import { asRequested, isProvisional } from '../config/repeated-requests.js';
import { recalledFor, refuseCommand, refuseSession } from '../auth/authorize.js';
import { finish, stepsOf, Unfinished, UNPACED, type Work } from './steps.js';

/** Replaces the behaviour in a command's hash, which is stored: a retry after an upgrade must have the same one. */
const HASHED_BEHAVIOUR = 1;

type SessionOrigin = Extract<CommandOrigin, { readonly type: 'session' }>;

/**
 * Executes the commands of a batch in order. Each is deduplicated separately: a retried command returns its cached
 * outcome, even if others in the batch are new.
 */
export function executeBatch(context: ApplyContext, batch: CommandBatch): Work<Outcome[]> {
  const { origin, commands } = batch;
  if (origin.type === 'idempotencyKey' && commands.length !== 1) return [refusal('MALFORMED')];
  const refusals = origin.type === 'session' ? admitSession(context, origin, commands.length) : null;
  if (refusals !== null) return refusals;
  if (context.pace !== UNPACED) return new Unfinished(executeInSteps(context, batch));
  return commands.length === 1 ? [finish(executeAt(context, batch, 0))] : executeAll(context, batch);
}

const executeAll = (context: ApplyContext, batch: CommandBatch): Outcome[] =>
  batch.commands.map((_, index) => finish(executeAt(context, batch, index)));

/** Pauses after every command, because one may read thousands of records without counting them. */
function* executeInSteps(context: ApplyContext, batch: CommandBatch): Steps<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const index of batch.commands.keys()) {
    outcomes.push(yield* stepsOf(executeAt(context, batch, index)));
    yield;
  }
  return outcomes;
}

function executeAt(context: ApplyContext, { origin, commands }: CommandBatch, index: number): Work<Outcome> {
  const command = at(commands, index);
  switch (origin.type) {
    case 'none':
      return refuseCommand(context, command) ?? executeCommand(context, command);
    case 'session':
      return executeOnce(context, requestAt(origin, index), command);
    case 'idempotencyKey':
      return refuseCommand(context, command) ?? executeWithKey(context, origin.idempotencyKey, command);
    default:
      return assertNever(origin);
  }
}

/** Drops the outcomes that the session has acknowledged. Returns the batch's outcomes if it is refused as a whole. */
function admitSession(context: ApplyContext, origin: SessionOrigin, commandCount: number): Outcome[] | null {
  const { leases, sessions, hash } = context.state;
  const { leaseId, acknowledgedThrough, sequences } = origin;
  if (sequences.length !== commandCount) return [refusal('MALFORMED')];
  const denied = refuseSession(context, leaseId);
  if (denied !== null) return sequences.map(() => denied);
  if (leases.has(leaseId) && sessions.acknowledge(leaseId, acknowledgedThrough)) {
    hash.mixText(leaseId);
    hash.mixNumber(acknowledgedThrough);
  }
  return null;
}

type SessionRequest = { readonly leaseId: LeaseId; readonly sequence: number; readonly follows: number };

const requestAt = ({ leaseId, sequences, follows }: SessionOrigin, index: number): SessionRequest => ({
  leaseId,
  sequence: sequences[index] ?? 0,
  follows: follows?.[index] ?? 0,
});

function executeOnce(context: ApplyContext, request: SessionRequest, command: Command): Work<Outcome> {
  const { leases, sessions } = context.state;
  const { leaseId, sequence, follows } = request;
  // Checked for every command, because the previous one may have ended the session.
  if (!leases.has(leaseId)) return refusal('SESSION_NOT_FOUND');
  const remembered = sessions.recall(leaseId, sequence);
  if (remembered === 'acknowledged') return refusal('SEQUENCE_ACKNOWLEDGED');
  if (remembered !== null) return recalledFor(context, remembered);
  const denied = refuseCommand(context, command);
  if (denied !== null) return denied;
  // These refusals are not cached: the client retries the sequence number once their cause has gone.
  if (sessions.isFull(leaseId)) return refusal('TOO_MANY');
  if (follows !== 0 && sessions.recall(leaseId, follows) === null) return refusal('OUT_OF_TURN');
  const work = executeCommand(context, command);
  if (work instanceof Unfinished) return work.map((outcome) => keepForSession(context, request, outcome));
  return keepForSession(context, request, work);
}

function keepForSession(context: ApplyContext, { leaseId, sequence }: SessionRequest, outcome: Outcome): Outcome {
  const { leases, sessions, hash } = context.state;
  if (!leases.has(leaseId) || isProvisional(outcome)) return outcome;
  sessions.remember(leaseId, sequence, outcome);
  hash.mixNumber(sequence);
  mixOutcome(hash, outcome);
  for (const affectedSession of sessions.forgetLargest()) hash.mixText(affectedSession);
  return outcome;
}

function executeWithKey(context: ApplyContext, clientKey: string, command: Command): Work<Outcome> {
  const { idempotencyKeys, hash } = context.state;
  const commandHash = hashCommand(asRequested(command));
  // Each identity has its own keys, but a retry must still find an attempt made before authentication was enabled.
  const { actor } = context;
  const isShared = actor === null || idempotencyKeys.recall(clientKey)?.commandHash === commandHash;
  const idempotencyKey = isShared ? clientKey : `${actor.identity}\n${clientKey}`;
  const remembered = idempotencyKeys.recall(idempotencyKey);
  if (remembered !== null) {
    return remembered.commandHash === commandHash ? remembered.outcome : refusal('IDEMPOTENCY_KEY_REUSED');
  }
  const keep = (outcome: Outcome): Outcome => {
    if (isProvisional(outcome)) return outcome;
    idempotencyKeys.remember(idempotencyKey, { commandHash, outcome });
    hash.mixText(idempotencyKey);
    hash.mixText(commandHash);
    mixOutcome(hash, outcome);
    return outcome;
  };
  const work = executeCommand(context, command);
  return work instanceof Unfinished ? work.map(keep) : keep(work);
}

/** Hashes a command, to detect an idempotency key that is reused for a different one. */
function hashCommand(command: Command): string {
  const hash = new StateHash();
  const encoded = encodeCommandBatch({ origin: { type: 'none' }, commands: [command] });
  encoded[0] = HASHED_BEHAVIOUR;
  hash.mixBytes(encoded);
  return hash.digest();
}

function mixOutcome(hash: StateHash, outcome: Outcome): void {
  if (outcome.type === 'refused') hash.mixText(outcome.code);
  else hash.mixNumber(outcome.revision);
}
