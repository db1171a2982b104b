import { setTimeout as delay } from 'node:timers/promises';
import { DEFAULT_ROLLOUT_TIMEOUT_MS, PROMOTION_APPLY_TIMEOUT_MS } from '@latchkey/contracts';
import { NotAcceptedError, type ConfigClient, type ConfigStatus, type RolloutStatus } from '@latchkey/sdk';
import { notAcceptedText } from '@latchkey/sdk-core';
import { instanceText } from '@latchkey/text';
import { CliError, messageOf } from '../cli-error.js';
import { EXIT_CODE } from '../exit-code.js';
import { printable } from '../output/printable.js';
import { withProgress } from '../output/progress.js';
import { shellWord } from '../output/shell-word.js';
import type { Following } from './follow-rollout.js';
import { acceptedText, counted, firstOf, phaseText } from './rollout-text.js';
import type { Findings } from './findings.js';
import { warningText } from './plan-text.js';
import { withWarnings, type Written } from './written.js';

const POLL_MS = 250;

type Wait = {
  readonly timeoutMs: number;
  readonly applyTimeoutMs: number;
  readonly maxSilenceMs: number;
  readonly signal: AbortSignal;
  readonly allowStarting: boolean;
};

/** `advice` says how to take a rejected change back, if not by `config undo`. */
type Acceptance = {
  readonly timeoutMs: number | undefined;
  readonly allowStarting: boolean;
  readonly allowSilent?: boolean;
  readonly advice?: string;
};

/** `--wait`: prints a write, and then whether the instances use it. @throws CliError (notAccepted) */
export async function awaitAcceptance(
  configs: readonly ConfigClient[],
  written: Written & { readonly findings?: Promise<Findings> },
  timeoutMs: number | undefined,
  following: Following,
): Promise<void> {
  const { json, output } = following;
  if (!json) output.line(written.text(`revision ${written.result.revision}`));
  let instances: ConfigStatus['instances'] = [];
  for (const config of configs) {
    const readers = await acceptedBy(config, written, { timeoutMs, allowStarting: false }, following);
    if (readers === null) return;
    // A live object may read several of the namespaces.
    const known = new Set(instances.map(readerId));
    instances = [...instances, ...readers.filter((each) => !known.has(readerId(each)))];
  }
  const count = sessionCount(instances);
  const { warnings: found = [], problem } = (count > 0 && (await written.findings)) || {};
  const { result, warnings = [] } = found.length > 0 ? withWarnings(written, found) : written;
  if (json) return output.json({ ...result, instances });
  for (const warning of found) output.note(warningText(warning));
  if (problem !== undefined) output.note(`note: not checked for misspelt keys: ${problem}`);
  // A script may look for "accepted by" after it has stored a key that only the next deploy reads.
  const named = process.stdout.isTTY ? warnings : (written.warnings ?? []);
  output.line(count === 0 ? 'no running instance reads this with live()' : acceptedText(count, named));
}

/**
 * Prints the change that a check or roll-out has stored, once the instances have applied it. A check runs only their validators, and
 * a roll-out may leave some out. @throws CliError (notAccepted)
 */
export async function awaitPromotion(
  config: ConfigClient,
  written: Written & { readonly status?: RolloutStatus },
  timeoutMs: number | undefined,
  following: Following,
): Promise<void> {
  const { json, output } = following;
  const { result, text, warnings = [], status } = written;
  const instances = await acceptedBy(config, written, { timeoutMs, allowStarting: true }, following);
  if (instances === null) return;
  const starting = instances.filter(({ state }) => state === 'behind');
  if (json)
    return output.json({ ...result, ...(status && { rollout: status }), ...(starting.length > 0 && { starting }) });
  if (status !== undefined) output.note(phaseText({ ...status, warnings }));
  if (starting.length > 0)
    output.note(`${counted(sessionCount(starting), 'instance')} still starting, and may yet reject it`);
  const line = text(`revision ${result.revision}`);
  if (line !== '') output.line(line);
}

const readerId = ({ lease, path, namespaces }: ConfigStatus['instances'][number]): string =>
  JSON.stringify([lease, path, namespaces]);

const sessionCount = (instances: ConfigStatus['instances']): number =>
  new Set(instances.map(({ lease }) => lease)).size;

/** Null after Ctrl-C. @throws CliError (notAccepted) */
export async function acceptedBy(
  config: ConfigClient,
  { result: { revision }, isUnchanged = false, namespaces }: Pick<Written, 'result' | 'isUnchanged' | 'namespaces'>,
  { timeoutMs: givenMs, allowStarting, allowSilent = false, advice }: Acceptance,
  { json, output, interrupt }: Following,
): Promise<ConfigStatus['instances'] | null> {
  const timeoutMs = givenMs ?? DEFAULT_ROLLOUT_TIMEOUT_MS;
  // For `--wait`, a given timeout is about applying. After a check or roll-out, it limits only a process that does not respond.
  const applyTimeoutMs = Math.max(timeoutMs, allowStarting || givenMs === undefined ? PROMOTION_APPLY_TIMEOUT_MS : 0);
  const wait = {
    timeoutMs,
    applyTimeoutMs: allowSilent ? timeoutMs : applyTimeoutMs,
    maxSilenceMs: givenMs ?? Infinity,
    allowStarting,
    signal: interrupt.signal,
  };
  try {
    const { instances } = await withProgress({ json }, (progress) => {
      progress('waiting for the instances');
      return isUnchanged ? untilCurrent(config, revision, wait) : config.waitForInstances(revision, wait);
    });
    return instances;
  } catch (error) {
    const exitCode = interrupt.exitCode();
    const namespace = shellWord(config.namespace);
    if (exitCode !== null) {
      output.note(
        printable(`latchkey: revision ${revision} is stored; see who uses it: latchkey config status ${namespace}`),
      );
      output.exitWith(exitCode);
      return null;
    }
    if (!(error instanceof NotAcceptedError)) {
      // The error's own exit code would suggest that nothing was written.
      const message = `revision ${revision} is stored, but the instances could not be asked: ${messageOf(error)}`;
      throw new CliError(EXIT_CODE.notAccepted, message, 'NOT_ACCEPTED', { revision });
    }
    if (allowSilent && error.problem !== 'rejected') return [];
    const undo = isUnchanged
      ? ''
      : `; to revert it: latchkey config undo ${namespace} --revision ${revision}${namespaces ? ' --all' : ''}`;
    const details = { ...error.details, instances: error.instances };
    throw new CliError(EXIT_CODE.notAccepted, problemText(error) + (advice ?? undo), error.code, details);
  }
}

/** A fleet mostly gives one reason, which the SDK's message repeats for each instance. */
function problemText(error: NotAcceptedError): string {
  const { problem, revision, instances } = error;
  const [reason, ...others] = new Set(instances.map((each) => each.reason));
  if (problem !== 'rejected' || others.length > 0)
    return notAcceptedText(error, ({ name, host, pid }) => `${name} (${host}, pid ${pid})`);
  return `revision ${revision} is stored, but ${firstOf([...new Set(instances.map(instanceText))])} rejected it: ${reason}`;
}

/** A pipeline that is run again writes nothing, and must still fail while instances reject what it wrote before. */
async function untilCurrent(
  config: ConfigClient,
  revision: number,
  { applyTimeoutMs, maxSilenceMs, signal, allowStarting }: Wait,
): Promise<ConfigStatus> {
  const startedAtMs = performance.now();
  for (;;) {
    const status = await config.status();
    const rejected = status.instances.filter(({ state }) => state === 'rejected');
    const behind = status.instances.filter(
      (each) => each.state === 'behind' && !(allowStarting && each.revision === 0),
    );
    if (rejected.length > 0) throw new NotAcceptedError(revision, 'rejected', rejected);
    if (behind.length === 0) return status;
    const waitedMs = performance.now() - startedAtMs;
    const hung = behind.filter(({ silentMs = 0 }) => Math.min(silentMs, waitedMs) > maxSilenceMs);
    if (hung.length > 0) throw new NotAcceptedError(revision, 'silent', hung);
    if (waitedMs >= applyTimeoutMs) throw new NotAcceptedError(revision, 'silent', behind);
    await delay(POLL_MS, undefined, { signal });
  }
}
