import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import { CHECKED_LATER, FLAG, FUNCTION, optionCheck, SIGNAL, TEXT, type Rules } from '../../options/option-checks.js';
import type { ConfigParts } from '../config-parts.js';
import type { RevealOptions } from '../secrets/reveal.js';
import type { ConfigValidator } from './validation.js';

export type LiveOptions<Value> = RevealOptions & {
  readonly signal?: AbortSignal;
  /**
   * Checks every value. An update that fails is reported, and the last good value stays. It must have no side effects, because it also
   * runs for values that are never used.
   */
  readonly validate?: ConfigValidator<Value>;
  /**
   * Puts a valid value into effect: the first one, and each later one before it becomes `value`. Calls are awaited one at a time. If one
   * throws, the previous value is applied again, and the new one is retried with a backoff.
   */
  apply?(this: void, value: Value): unknown;
  /** Asked about once a second while this instance is a canary. Return a boolean: false or a throw aborts the roll-out. */
  health?(this: void): boolean | void | Promise<boolean | void>;
  /** A call of `apply` or `health`, or of `validate` during a roll-out, fails after this time. Default: 10 seconds. */
  readonly hookTimeoutMs?: number;
  /**
   * False suits a script that reads once. It keeps this object out of `status`, checks and roll-outs, and every endpoint
   * is tried before `lastKnownGoodFile` is used. Default: true.
   */
  readonly report?: boolean;
  /** Keeps the last good value in this file, and starts from it with a warning if the cluster gives none within a second. */
  readonly lastKnownGoodFile?: string;
  /** Writes revealed secrets to that file, in plain text. By default they are left out. */
  readonly lastKnownGoodSecrets?: boolean;
};

export type LiveConfigParts<Value> = ConfigParts & {
  readonly namespaces: readonly string[];
  readonly isLayered?: true;
  readonly path: string;
  readonly options: LiveOptions<Value>;
};

export const LIVE_RULES: Rules<LiveOptions<object>> = {
  signal: SIGNAL,
  validate: CHECKED_LATER,
  apply: FUNCTION,
  health: FUNCTION,
  hookTimeoutMs: CHECKED_LATER,
  report: FLAG,
  lastKnownGoodFile: TEXT,
  lastKnownGoodSecrets: FLAG,
  reveal: FLAG,
};
const checkTypes = optionCheck<LiveOptions<object>>('config.live', LIVE_RULES);

/** @throws InvalidArgumentError */
export function checkLiveOptions<Value extends object>(given: LiveOptions<Value>): LiveOptions<Value> {
  const options = checkTypes(given);
  const { health, hookTimeoutMs, report } = options;
  if (hookTimeoutMs !== undefined && !(Number.isFinite(hookTimeoutMs) && hookTimeoutMs > 0))
    refuse('hookTimeoutMs', 'must be a positive number');
  if (report === false && health !== undefined)
    refuse('health', 'is never asked of settings that take no part in roll-outs');
  return options;
}

function refuse(field: string, problem: string): never {
  throw new InvalidArgumentError(`${field} ${problem}`, { details: { field } });
}
