// One file at a time: for roll-outs, and a folder above the limit.
import type { RequestOf, ResultOf } from '@latchkey/contracts';
import { schedulerOf } from '@latchkey/scheduler';
import type { ChangeCommand } from '@latchkey/state-machine';
import type { RunCall } from '../../call/call.js';
import { bytesOfText } from '../../wire/key-text.js';
import { settingKey } from '../settings/config-command.js';
import { untilUndisturbed, type ConfigParts } from '../commit/config-parts.js';
import { applyPlan } from '../planner/planned-change.js';
import type { Snapshot } from '../settings/snapshots.js';
import { syncComment } from './comments.js';
import { compareFile, hasConflict, type Compared } from './compare-file.js';
import { fileResult } from './file-result.js';
import { commitMarks, commitOf, marksOf } from './sync-command.js';

type Request = RequestOf<'configSync'>;

/** Writes what a file has changed since the last sync, and keeps the hand edits. @throws WireError */
export async function syncFile(parts: ConfigParts, request: Request, call: RunCall): Promise<ResultOf<'configSync'>> {
  const { fileName, dryRun = false, adopt = false } = request;
  let { ifSyncRevision } = request;
  let compared = await compareFile(parts, request, call);
  const isOutdated = (): boolean => ifSyncRevision !== undefined && ifSyncRevision !== compared.bases.head.revision;
  if (!dryRun && !isOutdated()) {
    compared = await recorded(parts, compared, call);
    if (ifSyncRevision !== undefined) ifSyncRevision = compared.bases.head.revision;
  }
  let attemptCount = 0;
  const result = await applyPlan(parts, {
    request: { ...request, comment: syncComment(fileName, request.comment), ...(adopt && { dryRun: true }) },
    call,
    // A hand edit between the comparison and the write requires a new comparison.
    isExact: true,
    targetOf: async (stored) => {
      if ((attemptCount += 1) > 1 || compared.revision !== parts.reader.revision) compared = await compared.again();
      return isOutdated() || (!dryRun && hasConflict(compared)) ? stored : withChanges(stored, compared, request);
    },
    toProposal: (command) => withClaims(parts, compared, command, request),
    // An unchanged key must not abort a person's roll-out.
    names: () => false,
    mayHoldSecrets: compared.parsed.hidesValues,
    fileWarnings: compared.parsed.imported.warnings,
  });
  return fileResult(parts, compared, result, call);
}

/** Stores the marks of a comparison, and returns the one after that. */
function recorded(parts: ConfigParts, first: Compared, call: RunCall): Promise<Compared> {
  let compared = first;
  return untilUndisturbed(async () => {
    const marks = await schedulerOf(parts.clock).run(marksOf(compared));
    if (hasConflict(compared) || (marks.length === 0 && !compared.bases.head.isPurged)) return compared;
    const isStored = await commitMarks(parts, { compared, marks }, call);
    compared = await compared.again();
    return isStored ? compared : null;
  });
}

async function withClaims(
  parts: ConfigParts,
  compared: Compared,
  command: ChangeCommand,
  { step }: Request,
): Promise<ChangeCommand> {
  const { writes } = command;
  if (writes.length === 0) return command;
  const commit = await schedulerOf(parts.clock).run(commitOf([{ compared, writes, marks: [] }]));
  const rollout = 'plan' in command ? command.plan : null;
  if (step === undefined) return { ...commit, rollout };
  const next = step.next === undefined ? '' : settingKey(step.next);
  return { ...commit, rollout, type: 'syncStep', step: { run: bytesOfText(step.run), index: step.index, next } };
}

function withChanges(stored: Snapshot, { changes }: Compared, { onlyKeys }: Request): Snapshot {
  const wanted = onlyKeys === undefined ? null : new Set(onlyKeys);
  const target = new Map(stored);
  for (const [key, value] of changes) {
    if (wanted?.has(key) === false) continue;
    if (value === null) target.delete(key);
    else target.set(key, value);
  }
  return target;
}
