import { createHash } from 'node:crypto';
import {
  MAX_CHANGE_BYTES,
  MAX_CHANGE_KEYS,
  warned,
  type ConfigNote,
  type ConfigWarning,
  type RecordedChange,
  type RequestOf,
  type ResultOf,
  type WireDifference,
} from '@latchkey/contracts';
import { oneStep, schedulerOf, type Steps } from '@latchkey/scheduler';
import {
  CONFIG_PREFIX,
  isSyncComment,
  prefixRange,
  type ConfigChangeCommand,
  type StateReader,
} from '@latchkey/state-machine';
import { throwIfDenied } from '../../auth/denials.js';
import { keysWithHistory } from '../../kv/pages.js';
import type { RunCall } from '../../call/call.js';
import { maskedChanges } from '../secrets/masked-changes.js';
import { undoable } from '../secrets/past-secrets.js';
import { settingPath } from '../../cluster/encryption/secret-sealer.js';
import { checkSize } from '../secrets/secret-writes.js';
import { bytesOfText } from '../../wire/key-text.js';
import { wireError, WireError } from '../../wire/wire-error.js';
import { asUndoOf, changeCommandOf, settingKey } from '../settings/config-command.js';
import { commit, untilUndisturbed, type ConfigParts } from '../commit/config-parts.js';
import { commandOf } from '../planner/planned-change.js';
import { authorOf } from '../planner/replaced-values.js';
import { Review } from '../planner/review.js';
import { withinNamespace } from '../settings/schema-findings.js';
import { changesAt, differences, snapshotAt } from '../settings/snapshots.js';
import { despiteUndos, isUndoComment, meantChange, refuseSecondUndo, undoComment } from './earlier-undos.js';
import { hiddenEdits } from './hidden-edits.js';
import {
  hasChangedSince,
  lastStep,
  notKept,
  overtaken,
  recordedChange,
  stepsOfChange,
  targetOf,
  type Step,
} from './past-change.js';
import { named, noteOf, sourcesOf, stepsText, unjoinedSteps } from './rest-of-commit.js';
import { lacksSteps, syncRuns, type SyncRun } from './sync-steps.js';

type Request = RequestOf<'configUndo'>;
type Change = { readonly run: SyncRun; readonly revision: number };

/** What the undo does in one namespace. */
type Part = {
  readonly namespace: string;
  readonly keys: readonly string[];
  /** Without the settings that have their earlier value again, so that this can finish the undo of one namespace. */
  readonly open: readonly Step[];
  readonly changes: readonly WireDifference[];
  readonly writes: ConfigChangeCommand['writes'];
  readonly review: Review;
};

/** Restores what one change replaced in all of its namespaces and steps, under one revision. @throws WireError */
export async function undoAll(parts: ConfigParts, request: Request, call: RunCall): Promise<ResultOf<'configUndo'>> {
  const { reader } = parts;
  const scheduler = schedulerOf(parts.clock);
  const last = await scheduler.run(stepsOfChange(reader, request));
  const undone = recordedChange(
    reader,
    request,
    request.revision === undefined ? await scheduler.run(meantChange(reader, last)) : last,
  );
  const run = (await scheduler.run(syncRuns(reader))).get(undone.revision) ?? [];
  await scheduler.run(refuseDuringRollout(reader, request, { run, revision: undone.revision }, call));
  const all: Part[] = [];
  const byNamespace = await scheduler.run(stepsByNamespace(reader, undone.revision, run, call));
  for (const [namespace, steps] of byNamespace)
    all.push(
      await partOf(
        parts,
        {
          namespace,
          dryRun: request.dryRun === true,
          ...(namespace === request.namespace && request.key !== undefined && { key: request.key }),
        },
        steps,
        call,
      ),
    );
  if (request.revision === undefined && !last.some(({ version }) => isUndoComment(version.comment)))
    await scheduler.run(
      refuseSecondUndo(reader, [...byNamespace.values()].flat(), undone, authorOf(parts, request, call)),
    );
  const command = {
    ...changeCommandOf({ comment: undoComment(undone.revision), ...request, changes: [] }),
    prefix: CONFIG_PREFIX,
    writes: all.flatMap(({ writes }) => writes),
    requestHash: createHash('sha256').update(JSON.stringify(request)).digest('hex'),
  };
  if (run.length > 1) checkSizeOfRun(command, run, call);
  checkSize(command);
  const changedSince = (): Step | undefined =>
    all.flatMap(({ open }) => open).find((step) => hasChangedSince(reader, step));
  const unjoined = await scheduler.run(unjoinedSteps(reader, undone.revision, call.guard.may));
  const effects = await scheduler.run(unseenEffects(reader, all, undone.revision, call));
  const notes = (): readonly ConfigNote[] =>
    all.some(({ changes }) => changes.length > 0)
      ? [...effects, ...unjoined]
      : [noteOf(`revision ${undone.revision} is undone already. To revert an undo, give its --revision`), ...unjoined];
  const { revision } = reader;
  if (request.dryRun === true) {
    if (changedSince() !== undefined) throw editedSince(reader, undone, changedSince());
    await parts.proposer.rehearse(command);
    return { revision, ...(await scheduler.run(described(parts, all, 'foreseen'))), ...warned([], notes()), undone };
  }
  const proposal = asUndoOf(command, Math.max(undone.revision, ...run.map((step) => step.revision)));
  const outcome = await untilUndisturbed(() => commit(parts, proposal, call.origin)).catch((error: unknown) => {
    const isOvertaken = error instanceof WireError && error.body.code === 'REVISION_MISMATCH';
    throw isOvertaken ? editedSince(reader, undone, changedSince()) : error;
  });
  // A repeated request reports what its first attempt wrote.
  if (outcome.count > 0 && outcome.revision <= revision)
    for (const [at, part] of all.entries())
      all[at] = { ...part, changes: await changesAt(parts, part, outcome.revision) };
  return {
    revision: outcome.revision,
    ...(await scheduler.run(described(parts, all, 'stored'))),
    ...warned([], notes()),
    undone,
  };
}

function editedSince(reader: StateReader, undone: RecordedChange, step: Step | undefined): WireError {
  if (step === undefined) return overtaken(undone, step);
  const { key, modRevision } = step.version;
  const path = settingPath(key);
  const refusal = (advice: string): WireError =>
    wireError('REVISION_MISMATCH', `${path} has changed since revision ${modRevision}; nothing was undone. ${advice}`);
  const last = (lastStep(reader.configHistory.versions(key), Infinity) ?? step).version;
  if (isUndoComment(last.comment)) return refusal(`An undo wrote it at revision ${last.modRevision}; see its history`);
  return refusal(
    isSyncComment(last.comment)
      ? `A later sync wrote it. To undo that one: latchkey config undo ${path.split('/')[0]} --revision ${last.modRevision} --all`
      : `To drop that edit too, roll the key back to revision ${modRevision - 1}, and repeat this with --revision ${undone.revision}`,
  );
}

/**
 * The sync would store its next step after the undo. And in each namespace that it has yet to write, the last change is the
 * commit before, so the caller must say if that is meant.
 */
function* refuseDuringRollout(reader: StateReader, request: Request, change: Change, { guard }: RunCall): Steps {
  const own = settingKey(request.namespace);
  const record = reader.syncRecords.get(own);
  const sources = record === undefined ? [] : yield* sourcesOf(record);
  for (const [prefix, { rollout }] of reader.rollouts.running) {
    const { sync } = rollout;
    if (!sync?.step) continue;
    const isUndone = sync.step.run === change.run[0]?.run;
    // Teams can share the unnamed source, and only their grants tell them apart.
    const isOwnTeam = sync.source !== '' || guard.may({ permission: 'read', range: prefixRange(prefix) });
    const mayWriteHere = prefix === own || sync.step.next === own || (isOwnTeam && sources.includes(sync.source));
    const isAmbiguous = request.revision === undefined && mayWriteHere;
    if (!isUndone && !isAmbiguous) continue;
    const name = named([prefix], guard.may);
    const other = isUndone
      ? ''
      : `. To undo the last stored change of ${request.namespace} instead, add --revision ${change.revision}`;
    throw wireError(
      'REVISION_MISMATCH',
      `a sync is still rolling out ${name}; nothing was undone. Stop it with "latchkey rollout abort ${name}". If it has stored other namespaces, then undo one of those with --all${other}`,
    );
  }
}

function checkSizeOfRun({ prefix, writes }: ConfigChangeCommand, run: SyncRun, { guard }: RunCall): void {
  const byteCount = writes.reduce(
    (sum, { name, value }) => sum + prefix.length + name.length + (value?.length ?? 0),
    0,
  );
  if (writes.length <= MAX_CHANGE_KEYS && byteCount <= MAX_CHANGE_BYTES) return;
  throw wireError(
    'TOO_LARGE',
    `one change holds at most ${MAX_CHANGE_KEYS} keys and ${MAX_CHANGE_BYTES} bytes; nothing was undone. Undo each step with --revision, the newest first: ${stepsText(run, guard.may)}`,
  );
}

/** @throws WireError if a step of the sync is no longer known */
function* stepsByNamespace(
  reader: StateReader,
  revision: number,
  run: SyncRun,
  { guard }: RunCall,
): Steps<ReadonlyMap<string, readonly Step[]>> {
  const advice = 'nothing was undone. Revert the commit, or undo single namespaces';
  if (lacksSteps(reader, run)) throw notKept(reader, `not all steps of that sync are still recorded; ${advice}`);
  const cut = run.filter((step) => step.revision <= reader.configHistory.retentionOf(step.prefix).sinceRevision);
  if (cut.length > 0) throw notKept(reader, `the history of ${stepsText(cut, guard.may)} was cut; ${advice}`);
  const revisions = new Set([revision, ...run.map((step) => step.revision)]);
  const found = new Map<string, Step[]>();
  for (const key of keysWithHistory(reader, CONFIG_PREFIX)) {
    yield 4;
    const versions = reader.configHistory.versions(key);
    const own = lastStep(versions, versions.find(({ modRevision }) => revisions.has(modRevision))?.modRevision ?? 0);
    if (own === null || !revisions.has(own.version.modRevision)) continue;
    const step = despiteUndos(reader, own);
    const [namespace = '', name] = settingPath(key).split('/');
    // A transaction can write a key that is in no namespace.
    if (name === undefined) continue;
    if (found.get(namespace)?.push(step) === undefined) found.set(namespace, [step]);
  }
  return found;
}

/** @throws WireError if the caller lacks a permission, or the namespace's history no longer has all of the change */
async function partOf(parts: ConfigParts, request: Request, steps: readonly Step[], { guard }: RunCall): Promise<Part> {
  const { reader } = parts;
  const { namespace, dryRun } = request;
  const range = prefixRange(settingKey(namespace));
  throwIfDenied(guard.denial([{ permission: 'read', range }]));
  const scope = { ...request, toRevision: recordedChange(reader, request, steps).revision - 1 };
  const ifRevisions = new Map(steps.map(({ version, ifRevision }) => [withinNamespace(version.key), ifRevision]));
  const keys = [...ifRevisions.keys()];
  const current = await snapshotAt(parts, { namespace, keys }, reader.revision);
  const scheduler = schedulerOf(parts.clock);
  const target = await scheduler.run(undoable(parts, scope, current, targetOf(reader, steps, settingPath)));
  const changes = await scheduler.run(oneStep(() => differences(current, target)));
  if (dryRun !== true && changes.length > 0) throwIfDenied(guard.denial([{ permission: 'write', range }]));
  const [changed, folder] = [new Set(changes.map(({ key }) => key)), bytesOfText(`${namespace}/`)];
  return {
    namespace,
    keys,
    changes,
    open: steps.filter(({ version }) => changed.has(withinNamespace(version.key))),
    writes: commandOf(parts, { request, ifRevisions }, changes).writes.map((write) => ({
      ...write,
      name: folder + write.name,
    })),
    review: new Review(
      parts,
      { namespace, writes: changes.map(({ key, after }) => ({ key, value: after })) },
      guard.may,
    ),
  };
}

function* unseenEffects(
  reader: StateReader,
  all: readonly Part[],
  revision: number,
  { guard }: RunCall,
): Steps<readonly ConfigNote[]> {
  const notes: ConfigNote[] = [];
  for (const { namespace, changes } of all) {
    const pathOf = (key: string): string => `${namespace}/${key}`;
    for (const note of yield* hiddenEdits(reader, { namespace, changes, revision }, guard.may))
      notes.push({ ...note, keys: note.keys.map(pathOf) });
  }
  return notes;
}

function* described(
  parts: ConfigParts,
  all: readonly Part[],
  tense: 'foreseen' | 'stored',
): Steps<Pick<ResultOf<'configUndo'>, 'changes' | 'warnings'>> {
  const [changes, warnings] = [new Array<WireDifference>(), new Array<ConfigWarning>()];
  for (const { namespace, changes: own, review } of all) {
    const pathOf = (key: string): string => `${namespace}/${key}`;
    for (const change of yield* maskedChanges(parts, settingKey(namespace), own))
      changes.push({ ...change, key: pathOf(change.key) });
    for (const { code, keys, message } of yield* review.warnings(tense))
      // A review knows one namespace, so it cannot foresee what the later layers will have.
      if (tense === 'stored' || code !== 'SHADOWED')
        warnings.push({ code, keys: keys.map(pathOf), message: `${namespace}: ${message}` });
  }
  return { changes, ...warned(warnings) };
}
