import * as z from 'zod';
import { Difference } from './config.schemas.js';
import { INSTANCE_FIELDS, leaseId, revision, SettingWarning, Written } from './shared-schemas.js';

const id = z.int().describe('Unique in the cluster, and growing.');
const labels = z.record(z.string(), z.string()).describe('The first stage takes only instances with all of these.');
const bakeMs = z.int().describe('How long each stage must stay healthy. Default: one minute.');
const timeoutMs = z.int().describe('How long an instance may take to answer. Default: 10 seconds.');
const stages = z
  .array(z.union([z.int(), z.string().regex(/^\d+%$/)]))
  .describe(
    'How many instances use the change at each stage: a count or a percentage. Empty: store it after the check.',
  );
const OF_SESSION = { lease: leaseId, ...INSTANCE_FIELDS };

export const RolloutPlan = z.object({
  stages,
  bakeMs: bakeMs.optional(),
  labels: labels.optional(),
  timeoutMs: timeoutMs.optional(),
  ifRunning: z.boolean().optional().describe('Stores the change at once if no instance reads its keys.'),
});

const RolloutAbort = z.object({
  cause: z.enum([
    'rejected',
    'applyFailed',
    'unhealthy',
    'silent',
    'sessionExpired',
    'instancesLeft',
    'overwritten',
    'schemaChanged',
    'lockLost',
    'operator',
    'warning',
    'authorRevoked',
  ]),
  message: z.string().describe('May contain text from an instance.'),
  instance: z.object({ lease: leaseId, name: z.string(), host: z.string(), pid: z.int() }).nullable(),
});

export const RolloutSummary = z.object({
  id,
  namespace: z.string(),
  phase: z.enum(['check', 'stage', 'bake', 'promoted', 'aborted']),
  stage: z.int().describe('The position in `stages`, from 1; 0 during the check.'),
  stages,
  bakeMs,
  timeoutMs,
  labels,
  keys: z.array(z.string()).describe('The first of the keys that it changes.'),
  keyCount: z.int(),
  author: z.string(),
  comment: z.string(),
  startedAtMs: z.int().describe("By the leader's wall clock."),
  phaseSinceMs: z.int().describe('When the present phase began, or the roll-out ended.'),
  instanceCount: z.int().describe('The instances that take part. Each count includes those after it.'),
  acceptedCount: z.int(),
  canaryCount: z.int(),
  appliedCount: z.int(),
  revision: z.int().nullable().describe('Of the promotion.'),
  abort: RolloutAbort.nullable(),
  endedBy: z
    .string()
    .nullable()
    .describe('The identity that promoted or aborted it by hand; empty without authentication.'),
});

export const RolloutStatus = RolloutSummary.extend({
  nowMs: z.int().describe("The responding node's wall clock."),
  warnings: z
    .array(SettingWarning)
    .optional()
    .describe('What the check has found, and promoted keys that later writes or layers hide.'),
  instances: z
    .array(z.object({ ...OF_SESSION, state: z.enum(['asked', 'accepted', 'applying', 'canary']) }))
    .describe('The first of them, starting with those that it waits for. Empty once it has ended.'),
  candidate: z
    .object({
      changes: z.array(Difference),
      omittedKeys: z.array(z.string()).describe('These change too, but their values exceed the size limit.'),
    })
    .optional()
    .describe('Only on request. An ended roll-out keeps the values of its first 20 keys, up to 8 KiB.'),
});

export const ReaderStatus = z
  .object({
    ...OF_SESSION,
    path: z.string(),
    namespaces: z.array(z.string()).describe('Its layers, or just the one namespace.'),
    state: z.enum(['current', 'behind', 'rejected', 'canary']),
    revision: z.int().describe('At which it last accepted the stored settings; 0 while it is starting.'),
    writeRevision: z.int().optional().describe('For a current reader, that of the last write to its settings.'),
    silentMs: z
      .int()
      .optional()
      .describe('For a reader that is behind while its status is polled: for how long its process has not responded.'),
    reason: z.string().nullable().describe('Why it rejected a newer revision.'),
  })
  .describe('One live setting of one instance.');

export const GetNamespaceStatusResponse = z.object({ revision, instances: z.array(ReaderStatus) });
export const StartRolloutResponse = Written.extend({ id });
export const ListRolloutsResponse = z.object({ revision, rollouts: z.array(RolloutSummary) });
