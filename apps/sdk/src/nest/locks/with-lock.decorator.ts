import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import type { Latchkey } from '../../latchkey.js';
import type { LockHandle } from '../../locks/lock-handle.js';
import { optionCheck } from '../../option-warnings.js';
import { labelOf, wrapMethod } from '../method-wrapper.js';
import { isHoldingLock } from './current-lock.js';
import { compileName } from './name-template.js';

type Names = string | readonly string[];
// oxlint-disable-next-line typescript/no-explicit-any -- TypeScript cannot infer a method's parameters for a decorator's argument.
type FromArguments<Result> = (...args: any[]) => Result;

export type WithLockOptions = {
  /** Takes one side of a read/write lock. `write` is the same as the default, exclusive lock. */
  readonly mode?: 'read' | 'write';
  /** Takes a semaphore with this many permits. */
  readonly permits?: number;
  /** The permits that a call needs. Default 1. */
  readonly weight?: number | FromArguments<number>;
  /** How long to wait before the call rejects with `LockHeldError`. Default: no limit. */
  readonly waitMs?: number;
  /** Whether a call chain that holds the lock enters it again. Default true. */
  readonly reentrant?: boolean;
  /** Keeps the lock from others for this long after its holder's session has expired. */
  readonly lockDelayMs?: number;
  /** Any JSON, shown when the lock is inspected. Default: the class and method. */
  readonly owner?: unknown;
};

const checkOptions = optionCheck<WithLockOptions>('@WithLock', {
  mode: true,
  permits: true,
  weight: true,
  waitMs: true,
  reentrant: true,
  lockDelayMs: true,
  owner: true,
});

/**
 * Holds a lock during each call of an async method. `currentLock()` returns its signal and fencing token.
 * @param name a template such as `orders/:id`, a list of templates to lock together, or a function of the arguments
 */
export function WithLock(name: Names | FromArguments<Names>, options: WithLockOptions = {}): MethodDecorator {
  checkOptions(options);
  checkKind(Array.isArray(name), options);
  return (target, key, descriptor) => {
    const label = labelOf(target, key);
    const namesOf = namer(name, target, key);
    const { waitMs, weight, owner = label } = options;
    wrapMethod(target, key, descriptor, ({ runtime, args, proceed }) => {
      const acquire = {
        owner,
        ...(waitMs === undefined ? {} : { waitMs }),
        ...(weight === undefined ? {} : { weight: typeof weight === 'function' ? weight(...args) : weight }),
        // A nested call is part of running work, which shutdown lets finish.
        ...(isHoldingLock() ? {} : runtime.waitLimit(waitMs)),
      };
      return runtime.work.track(label, handleOf(runtime.client, namesOf(args), options).run(proceed, acquire));
    });
  };
}

function namer(
  name: Names | FromArguments<Names>,
  target: object,
  key: string | symbol,
): (args: readonly unknown[]) => Names {
  if (typeof name === 'function') return (args) => name(...args);
  if (typeof name === 'string') return compileName(name, target, key);
  if (!Array.isArray(name)) throw invalid('name', 'must be a string, a list of strings or a function');
  const templates = name.map((template) => compileName(template, target, key));
  return (args) => templates.map((fill) => fill(args));
}

function handleOf(client: Latchkey, names: Names, options: WithLockOptions): Pick<LockHandle, 'run'> {
  const { mode, permits, reentrant = true, lockDelayMs } = options;
  const common = { reentrant, ...(lockDelayMs === undefined ? {} : { lockDelayMs }) };
  if (typeof names !== 'string') {
    if (!Array.isArray(names)) throw invalid('name', 'function must return a string or a list of strings');
    checkKind(true, options);
    return client.lockAll(names, common);
  }
  if (permits !== undefined) return client.semaphore(names, { ...common, permits });
  return mode === 'read' ? client.rwLock(names, common).read() : client.lock(names, common);
}

function checkKind(isList: boolean, { mode, permits, weight }: WithLockOptions): void {
  if (mode !== undefined && mode !== 'read' && mode !== 'write') throw invalid('mode', "must be 'read' or 'write'");
  if (mode !== undefined && permits !== undefined) throw invalid('mode', 'cannot be combined with permits');
  if (weight !== undefined && permits === undefined) throw invalid('weight', 'needs permits');
  if (isList && (mode === 'read' || permits !== undefined))
    throw invalid('name', 'can be a list only for exclusive locks');
}

const invalid = (field: string, problem: string): InvalidArgumentError =>
  new InvalidArgumentError(`@WithLock: ${field} ${problem}`, { details: { field } });
