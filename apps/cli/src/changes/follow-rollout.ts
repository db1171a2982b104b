import type { ConfigWarning, Rollout, RolloutStatus } from '@latchkey/sdk';
import { CliError, messageOf } from '../cli-error.js';
import type { Interrupt } from '../processes/interrupt.js';
import { EXIT_CODE } from '../exit-code.js';
import type { Output } from '../output/output.js';
import { printable } from '../output/printable.js';
import { warningText } from './plan-text.js';
import { followAdvice, headline, positionOf, rolloutCommand, titleOf } from './rollout-text.js';
import { RolloutView } from './rollout-view.js';

export type Following = {
  readonly json: boolean;
  readonly output: Output;
  readonly interrupt: Interrupt;
  /** The caller has shown what the instances find, for a larger change of which this is a step. */
  readonly hidesWarnings?: boolean;
};

/** `newWarnings` were not known at the start. */
type Ended = RolloutStatus & { readonly newWarnings: readonly ConfigWarning[] };

/**
 * Shows the progress of a roll-out on stderr until it is promoted. Null after Ctrl-C, which leaves it running.
 * @throws CliError (aborted, outcomeUnknown)
 */
export async function followRollout(
  rollout: Rollout,
  following: Following,
  known: readonly ConfigWarning[] = [],
): Promise<Ended | null> {
  const { output, interrupt } = following;
  try {
    const status = throwIfAborted(await lastStatus(rollout, following, known));
    return { ...status, newWarnings: unknownOf(status, known) };
  } catch (error) {
    if (error instanceof CliError) throw error;
    const exitCode = interrupt.exitCode();
    if (exitCode === null) throw lostSight(rollout, error);
    output.note(printable(`latchkey: roll-out ${rollout.id} of ${rollout.namespace} goes on in the cluster`));
    output.note(followAdvice(rollout));
    output.exitWith(exitCode);
    return null;
  }
}

/** @throws CliError (aborted) */
function throwIfAborted(status: RolloutStatus): RolloutStatus {
  const { id, namespace, abort } = status;
  if (abort === null) return status;
  const when = status.stages.length === 0 ? '' : ` during ${positionOf(status)},`;
  const message = `${titleOf(status)} was aborted${when} and stored nothing: ${abort.message}`;
  throw new CliError(EXIT_CODE.aborted, message, 'ROLLOUT_ABORTED', {
    id,
    namespace,
    ...abort,
    warnings: status.warnings,
  });
}

const unknownOf = ({ warnings = [] }: RolloutStatus, known: readonly ConfigWarning[]): readonly ConfigWarning[] =>
  warnings.filter(({ message }) => !known.some((each) => each.message === message));

async function lastStatus(
  rollout: Rollout,
  { json, output, interrupt, hidesWarnings = false }: Following,
  known: readonly ConfigWarning[],
): Promise<RolloutStatus> {
  const view = json ? null : new RolloutView(output);
  let last: RolloutStatus | null = null;
  try {
    for await (const status of rollout.progress({ signal: interrupt.signal })) {
      if (last === null) view?.note(headline(status));
      // The message of a strict abort has them.
      const news =
        hidesWarnings || status.abort?.cause === 'warning'
          ? []
          : unknownOf(status, [...known, ...(last?.warnings ?? [])]);
      last = status;
      for (const warning of news) view?.note(warningText(warning));
      if (status.phase !== 'promoted' && status.phase !== 'aborted') view?.show(status);
    }
  } finally {
    view?.close();
  }
  return last ?? rollout.status();
}

/** The cluster may still promote it, so this is not reported as a failure of the change. */
function lostSight(rollout: Rollout, error: unknown): CliError {
  const { id, namespace } = rollout;
  const message = `the outcome of roll-out ${id} is unknown: ${messageOf(error)}; ask later: ${rolloutCommand('status', rollout)}`;
  return new CliError(EXIT_CODE.outcomeUnknown, message, 'OUTCOME_UNKNOWN', { id, namespace });
}
