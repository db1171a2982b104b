// An application's tests may replace the client or its lock, or spy on its `kv`. Only this file allows for that.
import type { JobView } from '@latchkey/job-status';
import { CORES } from '../client-internals.js';
import type { Mask } from '../jobs/error-text.js';
import { maskOf } from '../jobs/failures.js';
import { KvClient } from '../kv/kv-client.js';
import { enclosingEntries, enclosingFrames } from '../locks/call-chain.js';
import type { LockContext } from '../locks/lock-handle.js';
import { HELD_BY_JOBS } from '../locks/held-by-jobs.js';
import { ClaimStorage, doNothing } from './claim-storage.js';
import { checkByEntry } from './clock-checks.js';
import type { CronDefinition, CronHost } from './cron-definition.js';
import { CronPresence } from './cron-presence.js';
import type { Start } from './decision.js';
import { FullStorage } from './full-storage.js';
import type { JobStorage, StoredRun } from './job-storage.js';

/** What scheduling and running need from a client. */
export type JobScope = {
  readonly host: CronHost;
  readonly job: CronDefinition;
  readonly claims: ClaimStorage;
  readonly store: JobStorage;
  /** Only a job with the full storage has one. */
  readonly presence?: CronPresence;
  readonly closing: AbortSignal;
  readonly service?: string | undefined;
  readonly mask?: Mask;
  /** On the client's timers, because a test that steps through fake ones expects only its function's. False if cut short. */
  readonly sleep: (ms: number, signal: AbortSignal) => Promise<boolean>;
};

export function scopeOf(host: CronHost, job: CronDefinition): JobScope {
  const core = CORES.get(host.client);
  // A spy on `client.kv` expects only the application's own calls.
  const claims = new ClaimStorage(job.name, core ? { kv: new KvClient(core.requests, core.watches) } : host.client);
  if (core === undefined)
    return { host, job, claims, store: claims, closing: new AbortController().signal, sleep: async () => false };
  const store = new FullStorage(host, job, core, claims);
  const sleep: JobScope['sleep'] = (ms, signal) => core.sleeps.sleep(ms, signal);
  const client = { closing: core.closing, service: core.instance?.name, mask: maskOf(core), sleep };
  return { host, job, claims, store, presence: new CronPresence(store), ...client };
}

/** The job's lock, during one turn. */
export type Hold = {
  readonly context: LockContext;
  readonly signal: AbortSignal;
  state(): 'held' | 'released' | 'lost';
  /** Asking ends a session whose time has run out, as after a frozen process, and so aborts the signal. */
  checkSession(): boolean;
  /** Whether the calling code runs under this hold. */
  isCaller(): boolean;
  /** Corrects the job's clock by the cluster's. Resolves to false if there is nothing to correct it by. */
  checkClock(): Promise<boolean>;
  begin(view: JobView, start: Start): Promise<StoredRun | null>;
};

export const monotonicMsOf = ({ host }: JobScope): number => CORES.get(host.client)?.platform.clock.nowMs() ?? 0;

/** @param sentMs `monotonicMsOf` before the lock was asked for */
export function holdOf(scope: JobScope, context: LockContext, sentMs: number): Hold {
  const { host, store, claims } = scope;
  const wait = { sentMs, doneMs: monotonicMsOf(scope) };
  const core = CORES.get(host.client);
  const entry = core && enclosingEntries(core.queues).at(-1);
  const signal = context.signal ?? new AbortController().signal;
  if (entry) HELD_BY_JOBS.add(entry);
  return {
    context,
    signal,
    state: () => (entry?.isReleased ? 'released' : signal.aborted ? 'lost' : 'held'),
    checkSession: () => entry?.parts.lease.isLive === true,
    isCaller: () => entry !== undefined && enclosingFrames().some((frame) => frame.entry === entry),
    checkClock: async () => core !== undefined && entry !== undefined && checkByEntry(core, entry, wait),
    // Under a double of the lock, no later run could read a checkpoint.
    begin: (view, start) =>
      entry ? store.begin(view, start, entry) : claims.begin(view, start).then((run) => ({ ...run, save: doNothing })),
  };
}
