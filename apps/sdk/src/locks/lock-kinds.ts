import type { LockKindFields } from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import type { FencedClient } from '../fencing/connections.js';
import { FENCE, LockFence } from '../fencing/lock-fence.js';
import type { SqlRunner } from '../fencing/sql-runner.js';
import { CHECKED_LATER, FLAG, optionCheck } from '../options/option-checks.js';
import type { RequestPort } from '../requests/request-port.js';
import type { QueueClient } from './queue-client.js';
import {
  checkAcquire,
  LockHandle,
  OF_ACQUIRE,
  type AcquireOptions,
  type LockSpec,
  type SemaphoreAcquireOptions,
} from './lock-handle.js';
import type { Lock } from './lock.js';

export type LockOptions<Sql extends SqlRunner = SqlRunner> = {
  /**
   * A `pg` pool or a TypeORM `DataSource`. Each holder's token is recorded there before it starts, under the lock's name, and
   * `transaction` writes under that fence. Of a read/write lock, only the write side has it.
   */
  readonly fence?: Sql | undefined;
  /** Inside a `run` that already holds the lock, share that hold instead of waiting for it. */
  readonly reentrant?: boolean | undefined;
  /** Keeps the lock unavailable for this long if the holder's session expires: 100 to 60,000, or 0 (the default). */
  readonly lockDelayMs?: number | undefined;
  /** How long a request that closes a cycle waits, in case the cycle ends, before it fails with `DeadlockError`. Default 0, at which a nested `lock(name)` for the same name still waits 1 s. */
  readonly deadlockTimeoutMs?: number | undefined;
};

export type SemaphoreOptions = Omit<LockOptions, 'fence'> & {
  /** The total weight that may hold at once. All users of the name must give the same number. */
  readonly permits: number;
};

/** Each side is a handle. Awaiting it acquires it with the given options, so `await rw.read()` never goes on without the lock. */
export type ReadWriteLock<Client = SqlRunner> = {
  read(options?: AcquireOptions): LockHandle & PromiseLike<Lock>;
  write(options?: AcquireOptions): LockHandle<AcquireOptions, Client> & PromiseLike<Lock<Client>>;
};

type FencedHandle<Sql> = LockHandle<AcquireOptions, FencedClient<Sql>>;
type Client = { readonly queues: QueueClient; readonly requests: RequestPort };

const KNOWN = { reentrant: FLAG, lockDelayMs: CHECKED_LATER, deadlockTimeoutMs: CHECKED_LATER };
const FENCED = { ...KNOWN, fence: FENCE };
const checkLock = optionCheck<LockOptions>('lock', FENCED, OF_ACQUIRE);
const checkReadWrite = optionCheck<LockOptions>('rwLock', FENCED, OF_ACQUIRE);
const checkLockAll = optionCheck<LockOptions>('lockAll', FENCED, OF_ACQUIRE);
const checkSemaphore = optionCheck<SemaphoreOptions>(
  'semaphore',
  { permits: CHECKED_LATER, ...KNOWN },
  { ...OF_ACQUIRE, fence: 'it has several holders at once, so a higher token does not show that the others have gone' },
);

export function exclusiveLock<Sql extends SqlRunner>(
  { queues, requests }: Client,
  name: string,
  options: LockOptions<Sql>,
): FencedHandle<Sql> {
  checkLock(options);
  return new LockHandle(name, queues, requests, specOf(options, fenceOf(options, name)));
}

export function readWriteLock<Sql extends SqlRunner>(
  client: Client,
  name: string,
  options: LockOptions<Sql>,
): ReadWriteLock<FencedClient<Sql>> {
  checkReadWrite(options);
  return {
    read: (defaults) => new AwaitableHandle(client, name, specOf(options, undefined, { mode: 'shared' }, defaults)),
    write: (defaults) =>
      new AwaitableHandle(client, name, specOf(options, fenceOf(options, name), { mode: 'exclusive' }, defaults)),
  };
}

export function semaphore(
  { queues, requests }: Client,
  name: string,
  options: SemaphoreOptions,
): LockHandle<SemaphoreAcquireOptions> {
  checkSemaphore(options);
  return new LockHandle(
    name,
    queues,
    requests,
    specOf(options, undefined, { mode: 'semaphore', permits: options.permits }),
  );
}

export function multiLock<Sql extends SqlRunner>(
  { queues, requests }: Client,
  names: readonly string[],
  options: LockOptions<Sql>,
): FencedHandle<Sql> {
  checkLockAll(options);
  const [name, ...otherNames] = new Set<string>(Array.isArray(names) ? names : []);
  if (name === undefined)
    throw new InvalidArgumentError('lockAll() takes an array of at least one lock name', {
      details: { field: 'names' },
    });
  return new LockHandle(
    name,
    queues,
    requests,
    specOf(options, fenceOf(options, name, otherNames), { mode: 'exclusive', otherNames }),
  );
}

const fenceOf = ({ fence }: LockOptions, name: string, otherNames?: readonly string[]): LockFence | undefined =>
  fence && new LockFence(fence, [name, ...(otherNames ?? [])]);

function specOf(
  { reentrant, lockDelayMs = 0, deadlockTimeoutMs = 0 }: LockOptions,
  fence: LockFence | undefined,
  kind?: LockKindFields,
  defaults?: AcquireOptions,
): LockSpec {
  if (typeof deadlockTimeoutMs !== 'number' || !(deadlockTimeoutMs >= 0))
    throw new InvalidArgumentError('deadlockTimeoutMs must be a number of milliseconds, 0 or more', {
      details: { field: 'deadlockTimeoutMs' },
    });
  return {
    reentrant: reentrant === true,
    deadlockTimeoutMs,
    fence,
    kind: lockDelayMs === 0 ? kind : { ...kind, lockDelayMs },
    defaults: defaults === undefined ? undefined : checkAcquire(defaults ?? {}),
  };
}

class AwaitableHandle<Sql> extends LockHandle<AcquireOptions, Sql> implements PromiseLike<Lock<Sql>> {
  #acquired: Promise<Lock<Sql>> | null = null;

  constructor({ queues, requests }: Client, name: string, spec: LockSpec) {
    super(name, queues, requests, spec);
  }

  // oxlint-disable-next-line no-thenable -- see ReadWriteLock
  then<Granted = Lock<Sql>, Failed = never>(
    granted?: ((lock: Lock<Sql>) => Granted | PromiseLike<Granted>) | null,
    failed?: ((reason: unknown) => Failed | PromiseLike<Failed>) | null,
  ): Promise<Granted | Failed> {
    this.#acquired ??= this.acquire();
    return this.#acquired.then(granted, failed);
  }
}
