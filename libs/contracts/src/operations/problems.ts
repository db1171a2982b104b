import type { WireQueueSpace } from '../acquire-request.js';
import { MAX_KEY_BYTES, MAX_LOCK_NAMES, MAX_REASON_BYTES } from '../limits.js';
import { checkSpace } from '../validation/check-locks.js';
import { checkLayers } from '../validation/check-rollout.js';
import {
  checkBoolean,
  checkCount,
  checkLeaseId,
  checkOneOf,
  checkPositive,
  checkQueueName,
  checkText,
} from '../validation/field-checks.js';
import { refuse } from '../validation/invalid-request.js';
import { optional, read, type NoFields } from './operation.js';

/**
 * - `refused`: a caller with `waitMs: 0` has failed on the hold. `tried`: a `tryAcquire` got null.
 * - `failed`: the hold has reached `maxHoldMs`, a leader or a `runOnce` has thrown, or a term made no progress for `limitMs`.
 * - `unreturned`: the leader's function goes on although its signal has aborted.
 * - `working`: by its progress or its previous run, a function of `runOnce` is healthy for another `limitMs`.
 */
const HOLD_EVENTS = ['refused', 'tried', 'failed', 'unreturned', 'working'] as const;

/** What only a client knows, for the list of problems. Nodes keep it in memory, so it needs no log entry and no quota. */
export const PROBLEM_OPERATIONS = {
  holdReport: read<
    {
      readonly event: (typeof HOLD_EVENTS)[number];
      readonly space: WireQueueSpace;
      readonly names: readonly string[];
      readonly fencingToken: number;
      /** The sender's session. */
      readonly lease?: string;
      readonly limitMs?: number;
    },
    NoFields
  >({
    event: (value, field) => checkOneOf(value, field, HOLD_EVENTS),
    space: checkSpace,
    names: (value, field) => {
      if (!Array.isArray(value) || value.length === 0 || value.length > MAX_LOCK_NAMES)
        refuse(field, `must be a list of 1 to ${MAX_LOCK_NAMES} names`);
      for (const name of value) checkQueueName(name, field);
    },
    fencingToken: checkPositive,
    lease: optional(checkLeaseId),
    limitMs: optional(checkCount),
  }),
  /** An instance cannot start with the stored settings. Unlike `configReport`, it outlasts the session, and joins no roll-out. */
  configStartFailed: read<
    {
      readonly lease: string;
      readonly namespaces: readonly string[];
      readonly path: string;
      readonly layered?: boolean;
      readonly rejectedRevision: number;
      readonly reason: string;
    },
    NoFields
  >({
    lease: checkLeaseId,
    namespaces: checkLayers,
    path: (value, field) => checkText(value, field, MAX_KEY_BYTES),
    layered: optional(checkBoolean),
    rejectedRevision: checkPositive,
    reason: (value, field) => checkText(value, field, MAX_REASON_BYTES),
  }),
};
