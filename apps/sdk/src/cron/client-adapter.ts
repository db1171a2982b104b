// An application's tests may replace the client or its lock, or spy on its `kv`. Only this file allows for that.
import { CORES } from '../client-internals.js';
import { maskOf } from '../jobs/failures.js';
import { KvClient } from '../kv/kv-client.js';
import { enclosingEntries, enclosingFrames } from '../locks/call-chain.js';
import type { HeldEntry } from '../locks/held-entry.js';
import type { LockContext } from '../locks/lock-handle.js';
import { HELD_BY_JOBS } from '../locks/self-wait-warning.js';
import { ClaimStorage, doNothing } from './claim-storage.js';
import type { CronDefinition, CronHost } from './cron-definition.js';
import { CronPresence } from './cron-presence.js';
import { CronTurns } from './cron-turns.js';
import { FullStorage } from './full-storage.js';
import type { Hold, JobStorage } from './job-ports.js';
import { RecordFollower } from './record-follower.js';

export type JobParts = { readonly turns: CronTurns; readonly follower: Pick<RecordFollower, 'isPaused' | 'follow'> };

export function partsOf(host: CronHost, job: CronDefinition): JobParts {
  const core = CORES.get(host.client);
  if (core === undefined) return partsOfDouble(host, job);
  // A spy on `client.kv` expects only the application's own calls.
  const claims = new ClaimStorage(job.name, { kv: new KvClient(core.requests, core.watches) });
  const store = new FullStorage(host, job, core, claims);
  const presence = new CronPresence(store);
  const holdOf = (context: LockContext): Hold => {
    const entry = enclosingEntries(core.queues).at(-1);
    return entry === undefined ? holdOfDouble(context, claims) : realHold(context, store, entry);
  };
  const sleep = (ms: number, signal: AbortSignal): Promise<boolean> => core.config.sleeps.sleep(ms, signal);
  const client = { closing: core.closing, service: core.instance?.name, mask: maskOf(core), sleep, holdOf };
  const turns = new CronTurns({ host, job, store, presence, ...client });
  return { turns, follower: new RecordFollower(store, presence, turns) };
}

function partsOfDouble(host: CronHost, job: CronDefinition): JobParts {
  const store = new ClaimStorage(job.name, host.client);
  const presence = { showStuck: () => undefined, withdraw: doNothing };
  const client = { closing: new AbortController().signal, sleep: () => Promise.resolve(false) };
  const turns = new CronTurns({ host, job, store, presence, ...client, holdOf: (held) => holdOfDouble(held, store) });
  return { turns, follower: { isPaused: false, follow: (announced) => Promise.resolve(announced()) } };
}

const signalOf = (context: LockContext): AbortSignal => context.signal ?? new AbortController().signal;

function realHold(context: LockContext, store: JobStorage, entry: HeldEntry): Hold {
  const signal = signalOf(context);
  HELD_BY_JOBS.add(entry);
  return {
    context,
    signal,
    state: () => (entry.isReleased ? 'released' : signal.aborted ? 'lost' : 'held'),
    checkSession: () => entry.parts.lease.isLive,
    isCaller: () => enclosingFrames().some((frame) => frame.entry === entry),
    begin: (view, start) => store.begin(view, start, entry),
  };
}

const holdOfDouble = (context: LockContext, claims: ClaimStorage): Hold => ({
  context,
  signal: signalOf(context),
  state: () => (signalOf(context).aborted ? 'lost' : 'held'),
  checkSession: () => false,
  isCaller: () => false,
  // No later run could read a checkpoint.
  begin: async (view, start) => ({ ...(await claims.begin(view, start)), save: doNothing }),
});
