import { setTimeout as delay } from 'node:timers/promises';
import { DEFAULT_ROLLOUT_TIMEOUT_MS } from '@latchkey/contracts';
import { NotAcceptedError, type ConfigClient, type ConfigStatus } from '@latchkey/sdk';
import { CliError, messageOf } from '../../cli-error.js';
import { EXIT_CODE } from '../../exit-code.js';
import { instanceText } from '../../output/instance-text.js';
import { printable } from '../../output/printable.js';
import { withProgress } from '../../output/progress.js';
import { shellWord } from '../../output/shell-word.js';
import type { Following } from '../rollouts/follow-rollout.js';
import { counted, firstOf } from '../rollouts/rollout-text.js';
import type { Written } from './written.js';

const POLL_MS = 250;

type Wait = { readonly timeoutMs: number; readonly signal: AbortSignal };

/** `--wait`: prints a write, and then whether the instances use it. @throws CliError (notAccepted) */
export async function awaitAcceptance(
  config: ConfigClient,
  { result, text, isUnchanged = false }: Written,
  timeoutMs: number | undefined,
  { json, output, interrupt }: Following,
): Promise<void> {
  const { revision } = result;
  const wait = { timeoutMs: timeoutMs ?? DEFAULT_ROLLOUT_TIMEOUT_MS, signal: interrupt.signal };
  if (!json) output.line(text(`revision ${revision}`));
  try {
    const { instances } = await withProgress({ json }, (progress) => {
      progress('waiting for the instances');
      return isUnchanged ? untilCurrent(config, revision, wait) : config.waitForInstances(revision, wait);
    });
    const count = new Set(instances.map(({ lease }) => lease)).size;
    if (json) output.json({ ...result, instances });
    else
      output.line(
        count === 0 ? 'no running instance reads this with live()' : `accepted by ${counted(count, 'instance')}`,
      );
  } catch (error) {
    const exitCode = interrupt.exitCode();
    const namespace = shellWord(config.namespace);
    if (exitCode !== null) {
      output.note(
        printable(`latchkey: revision ${revision} is stored; see who uses it: latchkey config status ${namespace}`),
      );
      return output.exitWith(exitCode);
    }
    if (!(error instanceof NotAcceptedError)) {
      // The error's own exit code would suggest that nothing was written.
      const message = `revision ${revision} is stored, but the instances could not be asked: ${messageOf(error)}`;
      throw new CliError(EXIT_CODE.notAccepted, message, 'NOT_ACCEPTED', { revision });
    }
    const advice = isUnchanged ? '' : `; to revert it: latchkey config undo ${namespace} --revision ${revision}`;
    const details = { ...error.details, instances: error.instances };
    throw new CliError(EXIT_CODE.notAccepted, problemText(error) + advice, error.code, details);
  }
}

/** A fleet mostly gives one reason, which the SDK's message repeats for each instance. */
function problemText({ message, problem, revision, instances }: NotAcceptedError): string {
  const [reason, ...others] = new Set(instances.map((each) => each.reason));
  if (problem !== 'rejected' || others.length > 0) return message;
  return `revision ${revision} is stored, but ${firstOf([...new Set(instances.map(instanceText))])} rejected it: ${reason}`;
}

/** A pipeline that is run again writes nothing, and must still fail while instances reject what it wrote before. */
async function untilCurrent(
  config: ConfigClient,
  revision: number,
  { timeoutMs, signal }: Wait,
): Promise<ConfigStatus> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const status = await config.status();
    const rejected = status.instances.filter(({ state }) => state === 'rejected');
    const behind = status.instances.filter(({ state }) => state === 'behind');
    if (rejected.length > 0) throw new NotAcceptedError(revision, 'rejected', rejected);
    if (behind.length === 0) return status;
    if (performance.now() >= deadlineMs) throw new NotAcceptedError(revision, 'silent', behind);
    await delay(POLL_MS, undefined, { signal });
  }
}
