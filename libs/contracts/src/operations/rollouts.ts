import { MAX_COMMENT_BYTES, MAX_KEY_BYTES, MAX_REASON_BYTES } from '../limits.js';
import type { Warned } from '../plan.js';
import type {
  AcceptedRevisions,
  ReaderStatus,
  RolloutAssignment,
  RolloutPlan,
  RolloutStatus,
  RolloutSummary,
} from '../rollout.js';
import { checkChanges, checkNamespace } from '../validation/check-config.js';
import {
  checkAccepted,
  checkLayers,
  checkPaths,
  checkPlan,
  MAX_READERS_PER_REPORT,
} from '../validation/check-rollout.js';
import {
  checkBoolean,
  checkCount,
  checkLeaseId,
  checkOneOf,
  checkPositive,
  checkText,
} from '../validation/field-checks.js';
import { refuse } from '../validation/invalid-request.js';
import { CHANGE_CONTEXT, type ChangeContext, type WireDifference, type WireSettingWrite } from './config.js';
import {
  idempotentWrite,
  leaseWrite,
  onConnection,
  optional,
  read,
  sessionWrite,
  type FieldCheck,
  type NoFields,
} from './operation.js';

/** `unaffected` accepts a change that leaves the instance's values as they are. */
const ROLLOUT_VERDICTS = ['accepted', 'unaffected', 'applied', 'rejected', 'applyFailed', 'unhealthy'] as const;

type OfLease = { readonly lease: string };
type OfReader = OfLease & { readonly reader: number };
type OfRollout = { readonly namespace: string; readonly id: number };
type AtRevision = { readonly revision: number };

/** What a roll-out tries, or has tried. `omittedKeys` change too, but their values exceed the size limit. */
export type CandidateDiff = { readonly changes: readonly WireDifference[]; readonly omittedKeys: readonly string[] };

type ReportRequest = OfReader & {
  readonly namespaces: readonly string[];
  readonly path: string;
  /** Settings above `path` count too. */
  readonly layered?: boolean;
  /** At which the reader last accepted the stored settings. */
  readonly revision: number;
  /** A later revision that it rejected, with `reason`. */
  readonly rejectedRevision?: number;
  readonly reason?: string;
};

type VerdictRequest = OfLease & {
  readonly id: number;
  readonly verdict: (typeof ROLLOUT_VERDICTS)[number];
  readonly reason?: string;
  /** Those that the verdict is for. */
  readonly readers?: readonly number[];
  readonly unused?: readonly string[];
  readonly defaulted?: readonly string[];
  readonly masked?: readonly string[];
  /** Paths that the readers declare, and of which an unused one may be a slip. Only for an assignment that asks for them. */
  readonly declared?: readonly string[];
  /** `unused` has only the first paths. */
  readonly isCut?: boolean;
};

const checkReason: FieldCheck = (value, field) => checkText(value, field, MAX_REASON_BYTES);

/** A reader is one `live` of a session, under a number that its client chooses. */
export const ROLLOUT_OPERATIONS = {
  /** Registers the reader, or replaces its report. */
  configReport: leaseWrite<ReportRequest, AtRevision>({
    lease: checkLeaseId,
    reader: checkCount,
    namespaces: checkLayers,
    path: (value, field) => checkText(value, field, MAX_KEY_BYTES),
    layered: optional(checkBoolean),
    revision: checkCount,
    rejectedRevision: optional(checkPositive),
    reason: optional(checkReason),
  }),
  configReportEnd: leaseWrite<OfReader, AtRevision>({ lease: checkLeaseId, reader: checkCount }),
  /** With `revision`: only the readers whose settings were written at or after it, and whether they have accepted that write. `expired` then lists the sessions of readers that have crashed lately. Unless `ask` is false, the readers that seem to be behind are asked first. */
  configStatus: read<
    { readonly namespace: string; readonly revision?: number; readonly ask?: boolean },
    AtRevision & { readonly instances: readonly ReaderStatus[]; readonly expired?: readonly string[] }
  >({ namespace: checkNamespace, revision: optional(checkPositive), ask: optional(checkBoolean) }),

  rolloutStart: sessionWrite<
    ChangeContext & {
      readonly namespace: string;
      readonly changes: readonly WireSettingWrite[];
      readonly rollout: RolloutPlan;
    },
    AtRevision & Warned & Pick<RolloutSummary, 'id'>
  >({
    namespace: checkNamespace,
    changes: (value, field, request, limits) => {
      checkChanges(value, field, request, limits);
      if (Array.isArray(value) && value.length === 0) refuse(field, 'must not be empty');
    },
    rollout: checkPlan,
    ...CHANGE_CONTEXT,
  }),
  /** Skips the remaining stages, but not the check. Unless it is forced, a reader can refuse it like any write. */
  rolloutPromote: sessionWrite<OfRollout & Pick<ChangeContext, 'force'>, AtRevision>({
    namespace: checkNamespace,
    id: checkPositive,
    force: CHANGE_CONTEXT.force,
  }),
  rolloutAbort: sessionWrite<OfRollout & { readonly comment?: string }, AtRevision>({
    namespace: checkNamespace,
    id: checkPositive,
    comment: optional((value, field) => checkText(value, field, MAX_COMMENT_BYTES)),
  }),
  /** Without `id`: the newest of the namespace. Null if there is no such roll-out, or it is no longer kept. */
  rolloutStatus: read<
    { readonly namespace: string; readonly id?: number; readonly candidate?: boolean },
    AtRevision & { readonly rollout: RolloutStatus | null; readonly candidate?: CandidateDiff }
  >({ namespace: checkNamespace, id: optional(checkPositive), candidate: optional(checkBoolean) }),
  /** Running and recent roll-outs of the namespaces that the caller may read, newest first. */
  rolloutList: read<{ readonly namespace?: string }, AtRevision & { readonly rollouts: readonly RolloutSummary[] }>({
    namespace: optional(checkNamespace),
  }),

  /**
   * Sends a `progress` message, under this request's id, whenever the lease's assignments may have changed. It replaces the connection's
   * previous such watch, and ends with LEASE_NOT_FOUND when the lease does.
   */
  watchRollouts: onConnection<OfLease, AtRevision>({ lease: checkLeaseId }),
  /**
   * An instance that has passed the check and is no canary has no assignment. After `takesAccepted`, a reader that goes on accepting
   * need not report again: `accepted` says so, here and in `leaseKeepAlive`.
   */
  rolloutAssignments: read<
    OfLease & { readonly accepted?: AcceptedRevisions },
    AtRevision & { readonly assignments: readonly RolloutAssignment[]; readonly takesAccepted?: boolean }
  >({ lease: checkLeaseId, accepted: optional(checkAccepted) }),
  /** One verdict for all readers of the assignment. It has no effect if the roll-out no longer asks for it. */
  rolloutReport: leaseWrite<VerdictRequest, AtRevision>({
    lease: checkLeaseId,
    id: checkPositive,
    verdict: (value, field) => checkOneOf(value, field, ROLLOUT_VERDICTS),
    reason: optional(checkReason),
    readers: optional((list, field) => {
      if (!Array.isArray(list) || list.length > MAX_READERS_PER_REPORT)
        refuse(field, `must list at most ${MAX_READERS_PER_REPORT} readers`);
      for (const reader of list) checkCount(reader, field);
    }),
    unused: optional(checkPaths),
    defaulted: optional(checkPaths),
    masked: optional(checkPaths),
    declared: optional(checkPaths),
    isCut: optional(checkBoolean),
  }),
  /** Says that a canary is healthy or, with the id of a write's question, that its validators are at work. This makes no log entry. */
  rolloutHealth: idempotentWrite<OfLease & { readonly id: number }, NoFields>({
    lease: checkLeaseId,
    id: checkPositive,
  }),
};
