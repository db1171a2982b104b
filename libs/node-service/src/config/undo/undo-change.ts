import { warned, type RequestOf, type ResultOf } from '@latchkey/contracts';
import { schedulerOf } from '@latchkey/scheduler';
import type { ChangeCommand } from '@latchkey/state-machine';
import type { RunCall } from '../../call/call.js';
import { undoable } from '../secrets/past-secrets.js';
import { WireError } from '../../wire/wire-error.js';
import { asUndoOf } from '../settings/config-command.js';
import type { ConfigParts } from '../commit/config-parts.js';
import { applyPlan } from '../planner/planned-change.js';
import { authorOf } from '../planner/replaced-values.js';
import { withinNamespace } from '../settings/schema-findings.js';
import type { Snapshot } from '../settings/snapshots.js';
import { refuseSecondUndo, undoComment } from './earlier-undos.js';
import { hiddenEdits } from './hidden-edits.js';
import { hasChangedSince, overtaken, recordedChange, stepsOfChange, targetOf, type Step } from './past-change.js';
import { refuseHalfCommit } from './rest-of-commit.js';

/**
 * Restores what one change replaced. The state machine checks that those settings are unchanged, so a concurrent write is never lost,
 * and a repeated request gets the outcome of its first attempt.
 * @throws WireError
 */
export async function undoChange(
  parts: ConfigParts,
  request: RequestOf<'configUndo'>,
  call: RunCall,
): Promise<ResultOf<'configUndo'>> {
  const { reader, clock } = parts;
  const steps = await schedulerOf(clock).run(stepsOfChange(reader, request));
  const undone = recordedChange(reader, request, steps);
  const target = targetOf(reader, steps);
  const ifRevisions = new Map(steps.map(({ version, ifRevision }) => [withinNamespace(version.key), ifRevision]));
  const changedSince = (): Step | undefined => steps.find((step) => hasChangedSince(reader, step));
  if (request.dryRun === true && changedSince() !== undefined) throw overtaken(undone, changedSince());
  if (request.revision === undefined)
    await schedulerOf(clock).run(refuseSecondUndo(reader, steps, undone, authorOf(parts, request, call)));
  await schedulerOf(clock).run(refuseHalfCommit(reader, request, new Set([undone.revision]), call.guard.may));
  try {
    const planned = {
      ...request,
      comment: request.comment ?? undoComment(undone.revision),
      keys: [...ifRevisions.keys()],
    };
    const plan = {
      request: planned,
      call,
      isExact: false,
      targetOf: (current: Snapshot) =>
        schedulerOf(clock).run(undoable(parts, { ...request, toRevision: undone.revision - 1 }, current, target)),
      ifRevisions,
      toProposal: async (command: ChangeCommand) => asUndoOf(command, undone.revision),
      names: (key: string) => ifRevisions.has(key),
    };
    const result = await applyPlan(parts, plan);
    const undo = { namespace: request.namespace, revision: undone.revision, changes: result.changes };
    const hidden = await schedulerOf(clock).run(hiddenEdits(reader, undo, call.guard.may));
    return { ...result, ...warned([], [...(result.notes ?? []), ...hidden]), undone };
  } catch (error) {
    throw error instanceof WireError && error.body.code === 'REVISION_MISMATCH'
      ? overtaken(undone, changedSince())
      : error;
  }
}
