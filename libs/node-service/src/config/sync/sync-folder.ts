import { createHash } from 'node:crypto';
import {
  DEFAULT_ROLLOUT_TIMEOUT_MS,
  warned,
  type RequestOf,
  type ResultOf,
  type WireDifference,
} from '@latchkey/contracts';
import { oneStep, schedulerOf, type Steps } from '@latchkey/scheduler';
import { needsOfCommand, prefixRange, type ConfigChangeCommand } from '@latchkey/state-machine';
import { throwIfDenied } from '../../auth/denials.js';
import type { RunCall } from '../../call/call.js';
import { askJointly } from '../rollouts/joint-plan.js';
import { maskedChanges } from '../secrets/masked-changes.js';
import { copiesAfterWrites } from '../secrets/plain-copies.js';
import { wireError, WireError } from '../../wire/wire-error.js';
import { NO_CHECK, settingKey } from '../settings/config-command.js';
import { commit, untilUndisturbed, type ConfigParts } from '../commit/config-parts.js';
import { schemasOf } from '../edits/import-export.js';
import { commandOf } from '../planner/planned-change.js';
import { firstOf } from '../settings/warning-text.js';
import { hiddenBySync, stacksOf, type Scene, type Stack } from './across-layers.js';
import { compareFile, hasConflict, type Compared } from './compare-file.js';
import { fileResult } from './file-result.js';
import { isSecret } from '../settings/json-values.js';
import { lastWriteIn } from '../settings/setting-history.js';
import { LastPlan } from './last-plan.js';
import { layerOverrides } from './later-layers.js';
import { changeOf, commitMarks, commitOf, fitsOneCommand, marksOf, type Part } from './sync-command.js';

type PlanRequest = RequestOf<'configFolderPlan'>;
type PlanResult = ResultOf<'configFolderPlan'>;
type SyncRequest = RequestOf<'configFolderSync'>;
type PlannedFile = Part & {
  readonly changes: readonly WireDifference[];
  readonly command: ConfigChangeCommand;
  readonly isRecorded: boolean;
};
type Survey = Pick<PlanResult, 'hidden' | 'basis'> & {
  readonly stacks: readonly Stack[];
  readonly layers: readonly string[];
  readonly scene: Scene;
  /** Also the stacks without a change. */
  readonly all: readonly Stack[];
};

/** A child process reads one file while the node compares another. */
const FILES_AT_ONCE = 4;
const LAST_PLANS = new WeakMap<ConfigParts, LastPlan<PlannedFile>>();

/** What a sync of these files would do. @throws WireError */
export async function planFolder(parts: ConfigParts, request: PlanRequest, call: RunCall): Promise<PlanResult> {
  const { files: given, folder, check, waitMs, ...context } = request;
  const schemaRevision = parts.reader.configSchemas.revision;
  const outcomes = await forEachFile(given, async (file) => {
    try {
      const own = { ...context, ...file, dryRun: true, ...(folder && file === given[0] && { folder }) };
      const planned = await plannedFile(parts, await compareFile(parts, own, call), call);
      return { planned, result: await rehearse(parts, planned, call) };
    } catch (error) {
      if (!(error instanceof WireError) || error.body.retry !== 'never') throw error;
      return { result: { error: error.body } };
    }
  });
  const files = outcomes.flatMap(({ planned }) => planned ?? []);
  const { hidden, basis, stacks, scene, all } = await surveyOf(parts, files, call);
  const overrides = await schedulerOf(parts.clock).run(layerOverrides(scene, all));
  const isAtomic = fitsOneCommand(valuesOf(files));
  const asks = check === true && isAtomic && files.length === given.length;
  if (asks) lastPlanOf(parts).keep(call.sink, { request, schemaRevision, files });
  const change = { ...changeOf(valuesOf(files)), ...(waitMs !== undefined && NO_CHECK) };
  const answers = asks
    ? await askJointly(parts, { ...request, ...(waitMs !== undefined && { timeoutMs: waitMs }), change, stacks }, call)
    : null;
  return {
    files: outcomes.map(({ result }) => result),
    hidden,
    overrides,
    basis,
    hasRecords: true,
    recordsSteps: true,
    isAtomic,
    answers,
  };
}

/** Stores a planned sync under one revision. @throws WireError REVISION_MISMATCH if the plan no longer holds */
export async function syncFolder(
  parts: ConfigParts,
  request: SyncRequest,
  call: RunCall,
): Promise<ResultOf<'configFolderSync'>> {
  const { files: given, basis: planned, waitMs, ...context } = request;
  const first = async (): Promise<readonly PlannedFile[]> =>
    (await schedulerOf(parts.clock).run(lastPlanOf(parts).take(call.sink, request, parts.reader))) ??
    forEachFile(given, async (file) =>
      plannedFile(parts, await compareFile(parts, { ...context, ...file }, call), call),
    );
  let files: readonly PlannedFile[] = [];
  let askedScene = planned.scene;
  return untilUndisturbed(async () => {
    files = await (files.length === 0
      ? first()
      : forEachFile(files, async ({ compared }) => plannedFile(parts, await compared.again(), call)));
    const { hidden, basis, stacks, layers } = await surveyOf(parts, files, call);
    const isRefused =
      files.some(({ compared }) => hasConflict(compared)) ||
      hidden.some(({ by, kind }) => by.length > 0 && kind !== 'unsynced');
    if (isRefused || basis.changes !== planned.changes || !fitsOneCommand(valuesOf(files)))
      return recalled(parts, files, call);
    if (basis.scene !== askedScene && request.force !== true && waitMs === undefined) {
      const { instances } = await askJointly(parts, { ...request, change: changeOf(valuesOf(files)), stacks }, call);
      const objections = instances.filter(({ verdict }) => verdict === 'rejected' || verdict === 'silent');
      if (objections.length > 0) return { revision: 0, objections };
      askedScene = basis.scene;
    }
    const due = files.filter(({ writes, isRecorded }) => writes.length > 0 || !isRecorded);
    if (due.length === 0) return { revision: 0, objections: [] };
    if (!fitsOneCommand(due)) {
      for (const file of due) if (!file.isRecorded) await commitMarks(parts, file, call);
      return null;
    }
    const others = layers.filter((each) => !due.some(({ compared }) => compared.request.namespace === each));
    const command = await schedulerOf(parts.clock).run(commitOf(due, others));
    throwIfDenied(call.guard.denial(needsOfCommand(command)));
    const checkedRevision = Math.min(...files.map(({ compared }) => compared.revision));
    const checkTimeoutMs = waitMs ?? request.timeoutMs ?? DEFAULT_ROLLOUT_TIMEOUT_MS;
    const outcome = await commit(parts, { ...command, checkedRevision, checkTimeoutMs }, call.origin);
    return outcome && { revision: outcome.revision, objections: [] };
  });
}

function lastPlanOf(parts: ConfigParts): LastPlan<PlannedFile> {
  const last = LAST_PLANS.get(parts) ?? new LastPlan<PlannedFile>();
  LAST_PLANS.set(parts, last);
  return last;
}

const mayWrite = ({ compared }: Pick<Part, 'compared'>, { guard }: RunCall): boolean =>
  guard.may({ permission: 'write', range: prefixRange(settingKey(compared.request.namespace)) });

/** Only the log knows whether the request repeats one that was stored, so this proposes a command that is refused unless it does. */
async function recalled(
  parts: ConfigParts,
  files: readonly Part[],
  call: RunCall,
): Promise<ResultOf<'configFolderSync'>> {
  const probed = [...files.filter((file) => mayWrite(file, call)), ...files].map((file) => ({
    ...file,
    writes: [],
    marks: [],
  }));
  const probe = await schedulerOf(parts.clock).run(commitOf(probed.slice(0, 1)));
  const namespaces = probe.namespaces.map((each) => ({ ...each, serial: Number.MAX_SAFE_INTEGER }));
  const outcome = await commit(parts, { ...probe, namespaces }, call.origin);
  if (outcome !== null) return { revision: outcome.revision, objections: [] };
  // Another sync of the same files has come first.
  if (files.every(({ writes, marks, compared }) => writes.length + marks.length === 0 && !hasConflict(compared)))
    return { revision: 0, objections: [] };
  throw wireError(
    'REVISION_MISMATCH',
    `a person or another sync has changed ${firstOf(files.map(({ compared }) => compared.request.namespace))}, or another of the services' layers, since this sync was planned`,
  );
}

async function forEachFile<File, Result>(
  files: readonly File[],
  work: (file: File) => Promise<Result>,
): Promise<Result[]> {
  const [results, pending] = [new Array<Result>(), files.entries()];
  const drain = async (): Promise<void> => {
    for (const [at, file] of pending) results[at] = await work(file);
  };
  await Promise.all(Array.from({ length: FILES_AT_ONCE }, drain));
  return results;
}

const valuesOf = (files: readonly Part[]): readonly Part[] =>
  files.filter(({ writes }) => writes.length > 0).map((file) => ({ ...file, marks: [] }));

/** @throws WireError if the file's change is above a limit */
async function plannedFile(parts: ConfigParts, compared: Compared, call: RunCall): Promise<PlannedFile> {
  const scheduler = schedulerOf(parts.clock);
  const marks = await scheduler.run(marksOf(compared));
  // An unchanged file needs no right to write merely to bring its record up to date.
  const mayRecord = mayWrite({ compared }, call) || compared.adopted.length + compared.inherited.length > 0;
  const isRecorded = !mayRecord || (marks.length === 0 && !compared.bases.head.isPurged);
  return scheduler.run(
    oneStep(() => {
      const changes = Array.from(compared.changes, ([key, after]) => ({
        key,
        before: compared.stored.get(key) ?? null,
        after,
      }));
      changes.sort((one, other) => (one.key < other.key ? -1 : 1));
      const command = commandOf(parts, compared, changes);
      return { compared, changes, command, writes: command.writes, marks, isRecorded };
    }),
  );
}

/** Checks a file's change against the stored schemas and secrets, and describes it. @throws WireError */
async function rehearse(
  parts: ConfigParts,
  { compared, changes, command, isRecorded }: PlannedFile,
  call: RunCall,
): Promise<PlanResult['files'][number]> {
  const { request, parsed, revision } = compared;
  const prefix = settingKey(request.namespace);
  if (parsed.hidesValues || schemasOf(parts, request.namespace).length > 0) await parts.proposer.rehearse(command);
  const scheduler = schedulerOf(parts.clock);
  const writes = changes.map(({ key, after }) => ({ key, value: after }));
  const copies = await scheduler.run(
    copiesAfterWrites({ ...parts, namespace: request.namespace, may: call.guard.may }, writes),
  );
  const warnings = parsed.imported.warnings.map((message) => ({ code: 'FILE' as const, keys: [], message }));
  const diff = {
    revision,
    changes: await scheduler.run(maskedChanges(parts, prefix, changes)),
    ...warned(warnings, copies),
  };
  return { ...(await fileResult(parts, compared, diff, call)), isRecorded };
}

async function surveyOf(
  parts: ConfigParts,
  planned: readonly PlannedFile[],
  { guard: { may } }: RunCall,
): Promise<Survey> {
  const scheduler = schedulerOf(parts.clock);
  const files = new Map(planned.map(({ compared }) => [compared.request.namespace, compared]));
  const all = await scheduler.run(stacksOf(parts, [...files.keys()]));
  const stacks = all.filter(({ namespaces }) => namespaces.some((each) => files.get(each)?.changes.size));
  const layers = [...new Set(stacks.flatMap(({ namespaces }) => namespaces))].sort();
  const basis = {
    changes: await scheduler.run(digestOfChanges(planned)),
    scene: await scheduler.run(digestOfScene(parts, stacks, layers)),
  };
  const scene = { parts, files, may };
  return { stacks, layers, basis, scene, all, hidden: await scheduler.run(hiddenBySync(scene, all)) };
}

/** Of the changed keys, their bases, and the edits that give way. The files decide the rest, so it covers no value. */
function* digestOfChanges(files: readonly PlannedFile[]): Steps<string> {
  const hash = createHash('sha256');
  for (const { changes, compared } of files) {
    const overwritten = compared.edits.flatMap(({ key, state }) => (state === 'overwritten' ? key : []));
    const keys = changes.map(({ key, after }) => [
      key,
      after === null,
      isSecret(after),
      compared.own.get(key)?.claim.revision,
    ]);
    hash.update(JSON.stringify([keys, overwritten.sort()]));
    yield;
  }
  return hash.digest('hex');
}

/** Changes when the instances' answers may: with a new live object, or a write to one of their layers. */
function* digestOfScene({ reader }: ConfigParts, stacks: readonly Stack[], layers: readonly string[]): Steps<string> {
  let lastWrite = 0;
  for (const layer of layers) lastWrite = Math.max(lastWrite, yield* lastWriteIn(reader, layer));
  const readers = stacks.flatMap((stack) => stack.readers.map(({ leaseId, readerId }) => `${leaseId}${readerId}`));
  return createHash('sha256')
    .update([lastWrite, ...readers.sort()].join())
    .digest('hex');
}
