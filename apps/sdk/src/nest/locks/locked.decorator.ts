import { Readable } from 'node:stream';
import { StreamableFile, type InjectionToken } from '@nestjs/common';
import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import { isDatabase } from '../../fencing/connections.js';
import type { SqlRunner } from '../../fencing/sql-runner.js';
import type { Latchkey } from '../../latchkey.js';
import { enclosingFrames } from '../../locks/call-chain.js';
import { checkMaxHold } from '../../locks/hold-limit.js';
import type { AcquireOptions, FencedContext, LockHandle, SemaphoreAcquireOptions } from '../../locks/lock-handle.js';
import { shuttingDown } from '../../locks/lock-waits.js';
import { CHECKED_LATER, FLAG, optional, optionCheck, type Rules } from '../../options/option-checks.js';
import { childController } from '../../waiting/races.js';
import type { LatchkeyRuntime } from '../application/latchkey.runtime.js';
import {
  labelOf,
  onOverride,
  whyNoMethod,
  wrapMethod,
  type Around,
  type Method,
  type MethodCall,
} from '../method-wrapper.js';
import { justUsed, noteGranted, noteWait } from './crowded-pools.js';
import { isHoldingLock } from './current-lock.js';
import { declareLocks } from './declared-locks.js';
import { compileName } from './name-template.js';
import { insideOuterCalls, outerEnclosures, outlastDecorators } from './outer-calls.js';
import { runOutlasting, type Outlast } from './outlast.js';
import { hookPg } from './pg-hooks.js';
import { asRunning, joiningOverride, type LockedCall } from './super-calls.js';
import { CallTransactions } from './transactions.js';

type Names = string | readonly string[];
// oxlint-disable-next-line typescript/no-explicit-any -- TypeScript cannot infer a method's parameters for a decorator's argument.
type FromArguments<Result> = (...args: any[]) => Result;

export type LockedOptions = {
  /**
   * A `pg` pool or a TypeORM `DataSource`, or its injection token. Each holder's token is recorded there before the method starts,
   * and `currentLock().transaction` writes under that fence.
   */
  readonly fence?: SqlRunner | InjectionToken | undefined;
  /** Takes one side of a read/write lock. `write` is the same as the default, exclusive lock. */
  readonly mode?: 'read' | 'write';
  /** Takes a semaphore with this many permits. */
  readonly permits?: number;
  /** The permits that a call needs. Default 1. */
  readonly weight?: number | FromArguments<number>;
  /** How long to wait before the call rejects with `LockHeldError`. Default 30,000; `Infinity` for no limit. */
  readonly waitMs?: number;
  /** Ends the hold this long after its grant, even if the method hangs: its signal aborts, and the lock passes on. Default: no limit. */
  readonly maxHoldMs?: number | undefined;
  /** Whether a call in the async context of a holder shares its lock. An unrelated call can inherit that context. Default false. */
  readonly reentrant?: boolean;
  /** How long a cycle must last before the call rejects with `DeadlockError`. Default 5,000. */
  readonly deadlockTimeoutMs?: number;
  /** Keeps the lock from others for this long after its holder's session has expired. */
  readonly lockDelayMs?: number;
  /** Any JSON, shown when the lock is inspected. Default: the class and method. */
  readonly owner?: unknown;
};

const STREAM_WARNING =
  'returned a stream, which is read after its lock is released; read it in the method if that needs the lock';
/** On a prototype and key: the nearest class with its own `@Locked` for that method. */
const DECLARED_BY = 'latchkey:lockedBy';

type Declared = {
  readonly name: Names | FromArguments<Names>;
  readonly options: LockedOptions;
  readonly maxHoldMs: number | undefined;
  readonly mode: LockedCall['mode'];
};

const KNOWN_OPTIONS: Rules<LockedOptions> = {
  fence: optional(
    'a pg pool, a TypeORM DataSource or an injection token',
    (value) => isToken(value) || isDatabase(value),
  ),
  mode: CHECKED_LATER,
  permits: CHECKED_LATER,
  weight: CHECKED_LATER,
  waitMs: CHECKED_LATER,
  maxHoldMs: CHECKED_LATER,
  reentrant: FLAG,
  deadlockTimeoutMs: CHECKED_LATER,
  lockDelayMs: CHECKED_LATER,
  owner: CHECKED_LATER,
};

/**
 * Holds a lock during each call of an async method. `currentLock()` returns its signal and fencing token. If the method runs
 * in a transaction of its caller, of another decorator or of an interceptor, the lock is held until that transaction has ended.
 * @param name a fixed name, or a function of the arguments such as ``(id: number) => `orders/${id}` ``. A list of names is locked together.
 */
export function Locked(name: Names | FromArguments<Names>, given: LockedOptions = {}): MethodDecorator {
  optionCheck<LockedOptions>('@Locked', KNOWN_OPTIONS)(given);
  checkKind(Array.isArray(name), given);
  checkValues(name, given);
  const { deadlockTimeoutMs = 5_000 } = given;
  const maxHoldMs = checkMaxHold('@Locked', given.maxHoldMs);
  return (target, key, descriptor) => {
    const problem = whyNoMethod('Locked', target, key);
    if (problem !== null) throw new TypeError(problem);
    const declared: Declared = { name, options: { ...given, deadlockTimeoutMs }, maxHoldMs, mode: modeOf(given) };
    lockMethod({ target, key, descriptor }, declared);
    declareLocks(target, name);
    Reflect.defineMetadata(DECLARED_BY, target, target, key);
    onOverride({ target, key, descriptor }, (override) => {
      if (Reflect.getMetadata(DECLARED_BY, override.target, key) === target) lockMethod(override, declared);
    });
  };
}

function lockMethod(locked: Method, declared: Declared): void {
  const { target, key } = locked;
  const label = labelOf(target, key);
  const namesOf = namer(
    declared.name,
    locked.isOverride === true ? `${label}, which inherits it for want of its own @Locked` : label,
  );
  const { maxHoldMs, mode } = declared;
  const { waitMs = 30_000, weight, owner = label } = declared.options;
  let wasCalled = false;
  const around: Around = async (call) => {
    const names = namesOf(call.args);
    const own = { instance: call.instance, target, key, names: [names].flat(), mode };
    const proceed: typeof call.proceed = (...args) => asRunning(own, () => call.proceed(...args));
    return joiningOverride(own, (isJoining) =>
      underLock({ ...call, proceed }, names, isJoining ? { ...declared.options, reentrant: true } : declared.options),
    );
  };
  const underLock = async (call: MethodCall, names: Names, options: LockedOptions): Promise<unknown> => {
    const { runtime, args, proceed } = call;
    // The start has not seen a module that is loaded lazily.
    if (!wasCalled) hookPg(runtime.transactionSources);
    wasCalled = true;
    const acquire = acquireOptions({ owner, waitMs, maxHoldMs, weight }, runtime, args);
    let hasRun = false;
    const work = (held: FencedContext): Promise<unknown> => {
      hasRun = true;
      return insideOuterCalls(wrapper, () => callMethod(proceed, held));
    };
    const list = [names].flat();
    const transactions = new CallTransactions(runtime.transactionSources, args);
    const outer = outerEnclosures(wrapper);
    const possible = outer.own || transactions.isShown ? transactions.possible : justUsed(transactions.possible);
    const database = fenceOf(runtime, options, label);
    // A second connection would wait for the caller's rows, or for a pool that the waiting callers have emptied.
    const fence = database && (transactions.runnerOf(database) ?? database);
    const run = (outlast: Outlast, isShared: boolean): Promise<unknown> => {
      const handle = handleOf(runtime.client, names, isShared ? { ...options, reentrant: true } : options, fence);
      const running = runOrMakeRoom(handle, { names: list, possible }, acquire, (held) =>
        outlast(held.lock, () => work(held)),
      );
      return runtime.work.track(label, running).catch((error: unknown) => {
        throw hasRun ? error : namingLock(error, runtime, handle);
      });
    };
    // Holders that overlap anyway protect no write.
    const result = await (options.mode === 'read' || (options.permits ?? 1) > 1
      ? run((_lock, method) => method(), false)
      : runOutlasting(
          {
            label,
            names: list,
            waitMs,
            isReentrant: options.reentrant === true,
            transactions,
            outer,
          },
          run,
        ));
    if (!hasRun)
      throw new Error(`${label} did not run, because Latchkey is a mock; import LatchkeyTestingModule instead`);
    if (isUnreadStream(result)) runtime.warnOnce(`${label} ${STREAM_WARNING}`);
    return result;
  };
  const wrapper = wrapMethod(locked, around, (runtime) => {
    fenceOf(runtime, declared.options, label);
    hookPg(runtime.transactionSources);
  });
  outlastDecorators(wrapper, target, key);
}

function modeOf({ mode, permits }: LockedOptions): LockedCall['mode'] {
  if (mode === 'read') return mode;
  return permits === undefined ? 'exclusive' : 'semaphore';
}

function acquireOptions(
  {
    owner,
    waitMs,
    maxHoldMs,
    weight,
  }: Pick<LockedOptions, 'owner' | 'maxHoldMs'> & { waitMs: number; weight: LockedOptions['weight'] },
  runtime: LatchkeyRuntime,
  args: readonly unknown[],
): SemaphoreAcquireOptions {
  return {
    owner,
    waitMs,
    ...(maxHoldMs === undefined ? {} : { maxHoldMs }),
    ...(weight === undefined ? {} : { weight: typeof weight === 'function' ? weight(...args) : weight }),
    // A nested call is part of running work, which shutdown lets finish.
    ...(isHoldingLock() ? {} : runtime.waitLimit(waitMs)),
  };
}

function callMethod(proceed: MethodCall['proceed'], held: FencedContext): Promise<unknown> {
  // A leader's or a job's function has a frame too, but no lock that this call could have taken.
  const own = enclosingFrames().findLast(({ entry }) => entry !== null);
  if (own === undefined) return proceed(held);
  return proceed(held, () => own.entry !== null && enclosingFrames().includes(own)).catch((error: unknown) => {
    // Node wraps the reason of an aborted signal, which would hide it from exception filters.
    const { name: errorName, cause } = Object(error);
    throw errorName === 'AbortError' && held.signal.aborted && cause === held.signal.reason ? cause : error;
  });
}

/** `handle.run`, except that a caller which waits with a connection gives up if its pool needs that. */
function runOrMakeRoom(
  handle: Pick<LockHandle, 'run'>,
  { names, possible }: { names: readonly string[]; possible: CallTransactions['possible'] },
  options: AcquireOptions,
  work: (held: FencedContext) => Promise<unknown>,
): Promise<unknown> {
  if (possible.length === 0) return handle.run((held) => (noteGranted(names), work(held)), options);
  const stop = options.signal === undefined ? new AbortController() : childController(options.signal);
  const endWait = noteWait(names, possible, (reason) => stop.abort(reason));
  return handle
    .run((held) => (endWait(), noteGranted(names), work(held)), { ...options, signal: stop.signal })
    .finally(() => (endWait(), stop.abort(null)));
}

/**
 * Whether the result is a stream that has not been read. Nest's `StreamableFile` puts a buffer into its stream at once,
 * so that does not count.
 */
function isUnreadStream(result: unknown): boolean {
  const stream = result instanceof StreamableFile ? result.getStream() : result;
  if (stream instanceof ReadableStream) return true;
  return stream instanceof Readable && stream.readable && stream.readableLength === 0;
}

function namer(name: Names | FromArguments<Names>, label: string): (args: readonly unknown[]) => Names {
  if (typeof name === 'function') return (args) => name(...args);
  if (typeof name === 'string') return compileName(name, label);
  if (!Array.isArray(name)) throw invalid('name', 'must be a string, a list of strings or a function');
  const templates = name.map((template) => compileName(template, label));
  return (args) => templates.map((fill) => fill(args));
}

/** All waiting calls share the reason of a shutdown, so it names no lock. */
function namingLock(error: unknown, { stopping }: LatchkeyRuntime, handle: Pick<LockHandle, 'name'>): unknown {
  return stopping.aborted && error === stopping.reason ? shuttingDown(handle.name) : error;
}

const isToken = (value: unknown): value is InjectionToken => ['string', 'symbol', 'function'].includes(typeof value);

function fenceOf({ moduleRef }: LatchkeyRuntime, { fence }: LockedOptions, label: string): SqlRunner | undefined {
  if (!isToken(fence)) return fence;
  const problem = `on ${label} is the token ${typeof fence === 'function' ? fence.name : String(fence)}, which`;
  let provider: unknown;
  try {
    provider = moduleRef.get(fence, { strict: false });
  } catch {
    throw invalid('fence', `${problem} no module provides as a singleton`);
  }
  if (isDatabase(provider)) return provider;
  throw invalid('fence', `${problem} provides neither a pg pool nor a TypeORM DataSource`);
}

function handleOf(
  client: Latchkey,
  names: Names,
  options: LockedOptions,
  fence: SqlRunner | undefined,
): Pick<LockHandle, 'run' | 'name'> {
  const { mode, permits, reentrant, lockDelayMs, deadlockTimeoutMs } = options;
  const common = { reentrant, lockDelayMs, deadlockTimeoutMs };
  if (typeof names !== 'string') {
    if (!Array.isArray(names)) throw invalid('name', 'function must return a string or a list of strings');
    checkKind(true, options);
    return client.lockAll(names, { ...common, fence });
  }
  if (permits !== undefined) return client.semaphore(names, { ...common, permits });
  return mode === 'read' ? client.rwLock(names, common).read() : client.lock(names, { ...common, fence });
}

function checkKind(isList: boolean, { mode, permits, weight, fence }: LockedOptions): void {
  if (mode !== undefined && mode !== 'read' && mode !== 'write') throw invalid('mode', "must be 'read' or 'write'");
  if (mode !== undefined && permits !== undefined) throw invalid('mode', 'cannot be combined with permits');
  if (weight !== undefined && permits === undefined) throw invalid('weight', 'needs permits');
  if (fence !== undefined && (mode === 'read' || permits !== undefined))
    throw invalid('fence', 'needs an exclusive lock, because readers and the holders of permits overlap');
  if (isList && (mode === 'read' || permits !== undefined))
    throw invalid('name', 'can be a list only for exclusive locks');
}

/** Refuses invalid options when the method is declared, instead of failing every call. */
function checkValues(name: unknown, options: LockedOptions): void {
  const { permits, weight, lockDelayMs = 0 } = options;
  if ([name].flat().includes('') || [name].flat().length === 0) throw invalid('name', 'must not be empty');
  for (const field of ['waitMs', 'deadlockTimeoutMs'] as const) {
    const { [field]: ms = 0 } = options;
    if (typeof ms !== 'number' || !(ms >= 0)) throw invalid(field, 'must be a number of milliseconds, 0 or more');
  }
  if (permits !== undefined && !isIntegerIn(permits, 1, Infinity))
    throw invalid('permits', 'must be a positive integer');
  if (typeof weight === 'number' && !isIntegerIn(weight, 1, permits ?? 1))
    throw invalid('weight', 'must be an integer from 1 to permits');
  if (lockDelayMs !== 0 && !isIntegerIn(lockDelayMs, 100, 60_000))
    throw invalid('lockDelayMs', 'must be 0, or an integer from 100 to 60,000');
}

const isIntegerIn = (value: number, min: number, max: number): boolean =>
  Number.isInteger(value) && value >= min && value <= max;

const invalid = (field: string, problem: string): InvalidArgumentError =>
  new InvalidArgumentError(`the lock's ${field} ${problem}`, { details: { field } });
