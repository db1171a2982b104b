import { MAX_REASON_BYTES, SECRET_MASK } from '@latchkey/contracts';
import { cutToBytes, messageOf } from '@latchkey/text';
import { inBackground } from '../../waiting/background.js';
import { brandError } from '../../errors/error-brand.js';
import { hasCode } from '../../errors/latchkey-error.js';
import { detached } from '../../locks/call-chain.js';
import { warnOnce } from '../../options/option-warnings.js';
import type { Candidate, Findings } from '../readers/reader.js';
import { hideField, isMasked, notRevealed, withheldAt } from '../secrets/withheld.js';
import type { ConfigState } from './config-feed.js';
import { findingsOf } from './findings.js';
import { appliedBy, refuseGeneratorFunction, healthOf } from './hook-results.js';
import { copyOfJson } from './json-copy.js';
import type { LiveConfigParts } from './live-options.js';
import { folderOf, objectOf } from './settings-object.js';
import { isViolationAt, safeTextOf, undeclaredFields, validated } from './validation.js';
import { fieldAt, isContainer, type Outcome } from './value-paths.js';

export const DEFAULT_HOOK_TIMEOUT_MS = 10_000;
const WITHHELD = "(the message is withheld, because it may quote a secret; see the instance's log)";
const RULES_ONLY = "(the validator's own message is withheld, because it may quote a secret)";
/** Results and codes that consist of our own words, or the system's. */
const SYSTEM_CODE =
  /^E(CONN(REFUSED|RESET|ABORTED)|TIMEDOUT|NOTFOUND|HOSTUNREACH|PIPE|NOENT|ACCES|NOSPC|MFILE|ADDRINUSE)$/;

type Validated<Value> = {
  readonly candidate: Candidate;
  readonly stored: ConfigState;
  readonly state: ConfigState;
  readonly output: Value;
};

/** An `apply` or `health` hook failed, or took too long. `cause` is what it threw. The message contains no secret. */
export class HookError extends Error {
  override readonly name = 'HookError';
}
brandError(HookError, 'HookError');

/**
 * Calls the application's validator and hooks, and describes their failures for the cluster. A message can quote a secret in any
 * encoding, so searching it would not do: once the code has been given a secret, its messages stay in the process.
 */
export class Hooks<Value extends object> {
  /** Runs a hook. The first value's hooks stay in the trace of the call that waits for it. */
  #enter: <Result>(hook: () => Result) => Result = detached;

  constructor(private readonly parts: LiveConfigParts<Value>) {}

  /** Call once the first value is in use. Later hooks run outside the caller's async context. */
  started(): void {
    this.#enter = inBackground;
  }

  /** @throws SchemaViolationError, or what the validator throws */
  async validate({ settings }: ConfigState, pace?: () => Promise<void>, hasTimeLimit = false): Promise<Value> {
    const { path, namespaces } = this.parts;
    const object = objectOf(path, settings, namespaces);
    if (pace !== undefined) await pace();
    // Later values are built from the same settings, so neither a validator nor a caller may get hold of them.
    const input = copyOfJson(object);
    const secrets = settings.filter(({ secret }) => secret);
    // Registered here because the secrets in a last-known-good file were revealed by an earlier process.
    for (const { value } of secrets) this.parts.readers.secrets.add(value);
    const secretPaths = secrets.map(({ key }) => (key === path ? '' : `/${key.slice(folderOf(path).length)}`));
    if (pace !== undefined) await pace();
    return this.#validateInput(input, settings, secretPaths, { hasTimeLimit });
  }

  /** Finds out what a candidate does. The validator has already turned its `state` into `output`. */
  async findings({ candidate, stored, state, output }: Validated<Value>, signal: AbortSignal): Promise<Findings> {
    const { path, namespaces, options } = this.parts;
    const pace = this.parts.sleeps.pacer();
    // Not copied: a validator gets a copy of each, and nothing else changes them.
    const before = objectOf(path, stored.settings, namespaces);
    await pace();
    const input = objectOf(path, state.settings, namespaces);
    const masked = state.settings.filter(isMasked);
    const run = async (each: unknown): Promise<Outcome | null> => {
      await pace();
      const copy = copyOfJson(each);
      await pace();
      signal.throwIfAborted();
      const outcome = await this.#validateInput(copy, masked, [], { signal }).then(
        (result) => ({ input: each, output: result }),
        () => null,
      );
      await pace();
      return outcome;
    };
    const undeclared = await this.#enter(() => undeclaredFields(options.validate, output));
    return findingsOf({
      path,
      candidate,
      stored,
      before,
      after: { input, output },
      run,
      pace,
      undeclared,
      reveals: options.reveal === true,
    });
  }

  /**
   * Validates with a time limit, so that a candidate can neither hold up the stored settings nor outlast its roll-out.
   */
  validateInTime(state: ConfigState, pace?: () => Promise<void>): Promise<Value> {
    return this.validate(state, pace, true);
  }

  /**
   * @param settledLate called if the hook ends after its time limit, when it may have undone a later call
   * @throws HookError
   */
  async apply(value: Value, settledLate?: () => void): Promise<void> {
    const { apply } = this.parts.options;
    if (apply === undefined) return;
    await this.#inTime(
      'apply',
      this.#call('apply', (limitMs) => {
        refuseGeneratorFunction(apply);
        return appliedBy(apply(value), limitMs);
      }),
      settledLate,
    );
  }

  /** @throws HookError */
  async checkHealth(): Promise<void> {
    const { health } = this.parts.options;
    if (health === undefined) return;
    const result = await this.#inTime(
      'health',
      this.#call('health', (limitMs) => healthOf(health(), limitMs)),
    );
    if (result === true) return;
    if (result === false) throw new HookError('health returned false');
    // The result may hold a secret, so the message quotes nothing of it.
    const type = result === null ? 'null' : `a value of type ${typeof result}`;
    throw new HookError(`health returned ${type}; return true or false, or throw`);
  }

  /** Describes an error in one line that fits the size limit of a report. */
  reasonOf(error: unknown): string {
    if (error instanceof HookError) return asReason(error.message);
    if (!this.parts.readers.hasSeenSecrets || hasCode(error, 'SECRET_UNAVAILABLE')) return asReason(messageOf(error));
    const rules = safeTextOf(error);
    return asReason(rules === undefined ? `validate failed ${WITHHELD}` : `${rules} ${RULES_ONLY}`);
  }

  /** Describes the failure of a `change` listener, as `reasonOf` does. */
  listenerReason(error: unknown): string {
    const shared = 'a change listener failed';
    return this.reasonOf(this.#failure({ start: `${shared}: `, text: messageOf(error), shared }));
  }

  #failure(
    { start, text, shared }: Readonly<Record<'start' | 'text' | 'shared', string>>,
    options?: ErrorOptions,
  ): HookError {
    const { hasSeenSecrets, secrets } = this.parts.readers;
    if (!hasSeenSecrets) return new HookError(start + text, options);
    // Programs may pass an error's message on, so the text goes only to the process's own log.
    const masked = secrets.masked(text);
    if (masked !== null) warnOnce('LATCHKEY_HOOK_FAILED', asReason(start + masked));
    return new HookError(`${shared} ${WITHHELD}`, { cause: new Error(start + (masked ?? SECRET_MASK)), ...options });
  }

  /** A secret that is not revealed throws when the validator or the application reads it. */
  async #validateInput(
    input: unknown,
    settings: ConfigState['settings'],
    secretPaths: readonly string[],
    { hasTimeLimit = false, signal }: { readonly hasTimeLimit?: boolean; readonly signal?: AbortSignal },
  ): Promise<Value> {
    const { path, options, readers } = this.parts;
    const { validate, reveal } = options;
    const advice = reveal === true ? 'set lastKnownGoodSecrets to keep it in the last-known-good file' : undefined;
    const hidden = settings.filter(isMasked).map(({ key }) => ({
      error: () => notRevealed(key, advice),
      names: key === path ? [] : key.slice(folderOf(path).length).split('/'),
    }));
    const hide = (object: unknown, { error, names }: (typeof hidden)[number]): void => {
      const [holder, name] = [fieldAt(object, names.slice(0, -1)), names.at(-1)];
      if (name === undefined) throw error();
      if (isContainer(holder)) hideField(holder, name, error);
    };
    const withheld = (object: unknown, secrets: typeof hidden): Value =>
      secrets.reduce((each, { names, error }) => withheldAt(each, names, error), object) as Value;
    for (const secret of hidden) hide(input, secret);
    // Without a validator the caller only names the shape.
    if (validate === undefined) return withheld(input, hidden);
    const run = (given: unknown): Promise<Value> =>
      readers.validators.run(() => {
        const call = this.#enter(() => validated(validate, given, path, secretPaths));
        // The wait for other validators does not count.
        return hasTimeLimit ? this.#inTime('validate', call) : call;
      }, signal);
    const probe = hidden.length === 0 ? null : copyOfJson(input);
    const output = await run(input).catch((error: unknown) => {
      throw hidden.find(({ names }) => isViolationAt(error, `/${names.join('/')}`))?.error() ?? error;
    });
    if (probe === null) return output;
    for (const secret of hidden) {
      // A class fills in its default without reading the field.
      if (fieldAt(output, secret.names) !== undefined) throw secret.error();
      hide(output, secret);
      Reflect.set(Object(fieldAt(probe, secret.names.slice(0, -1))), secret.names.at(-1) ?? '', null);
    }
    // A field that the validator drops would be in no copy, even if it were revealed.
    const kept = await run(probe).catch(() => probe);
    return withheld(
      output,
      hidden.filter(({ names }) => fieldAt(kept, names) !== undefined),
    );
  }

  async #call<Result>(name: string, hook: (limitMs: number) => Promise<Result>): Promise<Result> {
    const { hookTimeoutMs = DEFAULT_HOOK_TIMEOUT_MS } = this.parts.options;
    const work = this.parts.work.add({ name: `${name} hook of ${this.parts.namespaces.join(', ')}`, isFunction: true });
    try {
      return await this.#enter(() => hook(hookTimeoutMs));
    } catch (cause) {
      // Our own words, which name the step.
      if (hasCode(cause, 'SECRET_UNAVAILABLE')) throw new HookError(`${name} failed: ${messageOf(cause)}`, { cause });
      const code = [cause, Object(cause).cause]
        .map((each) => Object(each).code)
        .find((each) => typeof each === 'string' && SYSTEM_CODE.test(each));
      const shared = `${name} failed${code === undefined ? '' : ` with ${code}`}`;
      throw this.#failure({ start: `${name} failed: `, text: messageOf(cause), shared }, { cause });
    } finally {
      work.end();
    }
  }

  async #inTime<Result>(name: string, call: Promise<Result>, settledLate?: () => void): Promise<Result> {
    const { hookTimeoutMs = DEFAULT_HOOK_TIMEOUT_MS } = this.parts.options;
    if (!(await this.parts.sleeps.outlasts(call, hookTimeoutMs))) return call;
    if (settledLate !== undefined) call.then(settledLate, settledLate);
    throw new HookError(`${name} did not finish within ${hookTimeoutMs} ms (hookTimeoutMs)`);
  }
}

/** Makes one well-formed line of the text, and cuts it between two characters. */
export function asReason(text: string): string {
  const line = text.slice(0, 2 * MAX_REASON_BYTES).replaceAll(/\p{Cc}+/gu, ' ');
  return cutToBytes(line, MAX_REASON_BYTES) || 'no reason was given';
}
