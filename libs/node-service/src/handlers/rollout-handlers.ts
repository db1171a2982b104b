import type { RequestOf, ResultOf, ROLLOUT_OPERATIONS } from '@latchkey/contracts';
import { mapInSteps, type Steps } from '@latchkey/scheduler';
import {
  leaseId,
  leaseNeed,
  prefixRange,
  runningWithId,
  type Need,
  type Outcome,
  type Rollout,
} from '@latchkey/state-machine';
import type { Guard } from '../auth/principal.js';
import { changeCommandOf, settingKey } from '../config/settings/config-command.js';
import { warningsOfRollout } from '../config/planner/review.js';
import { isConditionalChange } from '../config/edits/set-setting.js';
import type { HandlerParts, Handlers } from './handler.js';
import { bytesOfText } from '../wire/key-text.js';
import { isQuestionId } from '../config/readers/questions.js';
import { assignmentsOf } from '../config/rollouts/assignments.js';
import { healthReport } from '../config/rollouts/attach-rollouts.js';
import { candidateDiff, triedDiff } from '../config/rollouts/candidate-diff.js';
import { configStatus } from '../config/readers/reader-status.js';
import { rolloutCommandOf } from '../config/rollouts/start-rollout.js';
import { rolloutStatus, rolloutSummary } from '../config/readers/wire-rollout.js';
import { maskedChanges } from '../config/secrets/masked-changes.js';
import { rejectingMasks } from '../config/secrets/masked-readers.js';

const ownsLease = ({ lease }: { readonly lease: string }): readonly Need[] => [leaseNeed(leaseId(lease))];
const readsPrefix = (prefix: string): Need => ({ permission: 'read', range: prefixRange(prefix) });
const readsNamespace = ({ namespace }: { readonly namespace?: string }): readonly Need[] =>
  namespace === undefined ? [] : [readsPrefix(settingKey(namespace))];

const atRevision = (outcome: Outcome): { readonly revision: number } | null =>
  outcome.type === 'rolloutChanged' ? { revision: outcome.revision } : null;

export const ROLLOUT_HANDLERS = {
  configReport: {
    toCommand: ({ lease, reader, namespaces, path, layered = false, revision, rejectedRevision = 0, reason = '' }) => ({
      type: 'readerReport',
      leaseId: leaseId(lease),
      readerId: reader,
      report: {
        prefixes: namespaces.map((namespace) => settingKey(namespace)),
        path: bytesOfText(path),
        isLayered: layered,
        revision,
        rejectedRevision,
        reason: bytesOfText(reason),
      },
    }),
    toResult: atRevision,
  },
  configReportEnd: {
    toCommand: ({ lease, reader }) => ({
      type: 'readerReport',
      leaseId: leaseId(lease),
      readerId: reader,
      report: null,
    }),
    toResult: atRevision,
  },
  configStatus: {
    needs: readsNamespace,
    read: configStatus,
  },
  rolloutStart: {
    toCommand: (request) => rolloutCommandOf(changeCommandOf(request), request.rollout),
    toResult: (outcome) =>
      outcome.type === 'rolloutChanged' && outcome.id > 0 ? { revision: outcome.revision, id: outcome.id } : null,
    isConditional: isConditionalChange,
    settingsOf: ({ namespace, changes }) => ({ namespace, writes: changes, startsRollout: true }),
  },
  rolloutPromote: {
    toCommand: ({ namespace, id, force }) => ({
      type: 'rolloutEnd',
      prefix: settingKey(namespace),
      id,
      promotes: true,
      comment: '',
      ...(force === true && { check: 'forced' }),
    }),
    toResult: atRevision,
  },
  rolloutAbort: {
    toCommand: ({ namespace, id, comment = '' }) => ({
      type: 'rolloutEnd',
      prefix: settingKey(namespace),
      id,
      promotes: false,
      comment: bytesOfText(comment),
    }),
    toResult: atRevision,
  },
  rolloutStatus: {
    needs: readsNamespace,
    read: statusOf,
  },
  rolloutList: { needs: readsNamespace, read: list },
  watchRollouts: { needs: ownsLease },
  rolloutAssignments: {
    needs: ownsLease,
    *read({ reader, rollCall, questions, acceptanceCalls }, { lease, accepted }, may) {
      rollCall.responded(leaseId(lease));
      acceptanceCalls.responded(leaseId(lease), accepted);
      const result = yield* assignmentsOf(reader, leaseId(lease), may, questions.show(leaseId(lease)));
      return acceptanceCalls.isEnabled ? { takesAccepted: true, ...result } : result;
    },
  },
  rolloutReport: {
    toCommand: (answer) => {
      const { lease, id, verdict, reason = '', readers, isCut = false, ...found } = rejectingMasks(answer);
      const report = { leaseId: leaseId(lease), id, verdict, reason: bytesOfText(reason) };
      if (readers === undefined || verdict !== answer.verdict) return { ...report, type: 'rolloutReport' };
      const paths = (list: readonly string[] = []): readonly string[] => list.map(bytesOfText);
      const findings = {
        unused: paths(found.unused),
        defaulted: paths(found.defaulted),
        masked: [],
        isCut,
      };
      return { ...report, type: 'rolloutAnswer', readerIds: readers, findings };
    },
    toResult: atRevision,
  },
  rolloutHealth: {
    needs: ownsLease,
    respond: async ({ askLeader, questions }, { id, lease }) => {
      if (isQuestionId(id)) questions.progressed(leaseId(lease));
      else await askLeader('rollouts', healthReport(id, leaseId(lease)));
      return {};
    },
  },
} satisfies Handlers<typeof ROLLOUT_OPERATIONS>;

function* statusOf(
  { reader, clock, config }: HandlerParts,
  { namespace, id, candidate }: RequestOf<'rolloutStatus'>,
  may: Guard['may'],
): Steps<ResultOf<'rolloutStatus'>> {
  const prefix = settingKey(namespace);
  const { revision } = reader;
  const { all } = reader.rollouts;
  const isWanted = (each: Rollout): boolean => each.prefix === prefix && !each.isPlan;
  const found = id === undefined ? [...all.values()].findLast(isWanted) : all.get(id);
  if (found === undefined || !isWanted(found)) return { revision, rollout: null };
  const status = rolloutStatus(reader, found, clock.wallTimeMs(), may);
  const running = runningWithId(reader.rollouts, found.id);
  const rollout = { ...status, warnings: yield* warningsOfRollout({ reader, clock }, found, may) };
  if (candidate !== true) return { revision, rollout };
  const diff = running === undefined ? triedDiff(found) : yield* candidateDiff(reader, running);
  const changes = yield* maskedChanges(config, found.prefix, diff.changes);
  return { revision, rollout, candidate: { ...diff, changes } };
}

function* list(
  { reader }: HandlerParts,
  { namespace }: RequestOf<'rolloutList'>,
  may: Guard['may'],
): Steps<ResultOf<'rolloutList'>> {
  const { revision } = reader;
  const wanted = namespace === undefined ? null : settingKey(namespace);
  const visible = [...reader.rollouts.all.values()].filter(
    ({ prefix, isPlan }) => !isPlan && (wanted === null ? may(readsPrefix(prefix)) : prefix === wanted),
  );
  return { revision, rollouts: yield* mapInSteps(visible.reverse(), (each) => rolloutSummary(reader, each, may)) };
}
