import { PartitionKeys, type ClientRequest } from '@latchkey/contracts';
import { onTestFinished, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { toJsonBytes } from '../kv/text-codec.js';
import type { EntryRequest } from '../locks/entry-request.js';
import { HeldEntry } from '../locks/held-entry.js';
import type { PartitionContext } from '../partitions/partition-context.js';
import type { PartitionSettings } from '../partitions/partition-options.js';
import { PartitionRunner } from '../partitions/partition-runner.js';
import { Retrier } from '../partitions/retrier.js';
import { Sleeps } from '../waiting/sleeps.js';
import { StartedWork } from '../work/started-work.js';
import { ScriptedRequests } from './lease-world.js';
import { openPromise, type OpenPromise } from './manual-requests.js';

const KEYS = new PartitionKeys('g');
export const CHECKPOINT = KEYS.checkpointOf('p');
export const CRASHES = KEYS.crashesOf('p');
export const FAILURES = KEYS.failuresOf('p');

type Call = PartitionContext & OpenPromise<void> & { readonly atMs: number };

/** The runner of one partition. Its lock is granted at once, its keys are a map, and its handler ends when the test says so. */
export class RunnerWorld {
  readonly clock = new VirtualClock({ isForSdk: true });
  readonly closing = new AbortController();
  readonly requests = new ScriptedRequests();
  readonly lease = { id: 'me', isLive: true, remainingMs: 10_000, loss: null as Error | null };
  readonly stored: Map<string, unknown>;
  readonly entries: HeldEntry[] = [];
  readonly calls: Call[] = [];
  /** The state at each report of trouble. */
  readonly reported: string[] = [];
  readonly log = { warn: vi.fn<(line: string) => void>(), error: vi.fn<(line: string) => void>() };
  readonly refusals = vi.fn<(error: unknown) => void>();
  readonly ended = vi.fn<() => void>();
  readonly beginProbation = vi.fn<() => Promise<unknown>>(async () => undefined);
  readonly read = vi.fn((key: string): unknown => this.stored.get(key));
  readonly write = vi.fn(async (_: HeldEntry, key: string, value: unknown) => void this.stored.set(key, value));
  readonly acquire = vi.fn(async (request: EntryRequest) => this.#grant(request));
  readonly runner: PartitionRunner;

  constructor(stored: Record<string, unknown> = {}, settings: Partial<PartitionSettings> = {}) {
    this.stored = new Map(Object.entries(stored));
    this.requests.script.get = async (request: ClientRequest) => {
      const value = await this.read(Object(request).key);
      return {
        record: value === undefined ? null : { value: value instanceof Uint8Array ? value : toJsonBytes(value) },
      };
    };
    const sleeps = new Sleeps(this.clock);
    const core = {
      ...{ sleeps, closing: this.closing.signal, work: new StartedWork(), platform: { clock: this.clock } },
      requests: this.requests.port,
      queues: { acquire: this.acquire },
      config: { readers: { secrets: { masked: String } } },
    };
    const writer = { save: this.write };
    const scope = {
      ...{ core, keys: KEYS, log: this.log, beginProbation: this.beginProbation },
      ...{ checkpoints: writer, crashRecords: writer, failureRecords: writer, isOnProbation: () => false },
      settings: { workingAfterMs: null, ...settings },
      retrier: new Retrier(sleeps, this.refusals),
      troubleChanged: () => this.reported.push(this.runner.state),
      handler: (context: PartitionContext) => {
        this.calls.push({ ...context, ...openPromise(), atMs: this.clock.nowMs() });
        return this.last.promise;
      },
    };
    this.runner = new PartitionRunner(Object(scope), 'p');
    onTestFinished(() => this.runner.stop('the test is over'));
  }

  get last(): Call {
    const call = this.calls.at(-1);
    if (call === undefined) throw new Error('the handler has not been called');
    return call;
  }

  async start(): Promise<this> {
    void this.runner.run(this.ended);
    await this.pass();
    return this;
  }

  pass(ms = 0): Promise<void> {
    return this.clock.advance(ms);
  }

  /** Makes the last call throw, and lets time pass. */
  fail(thenMs = 0): Promise<void> {
    this.last.reject(new Error('no database'));
    return this.pass(thenMs);
  }

  finish(): Promise<void> {
    this.last.resolve();
    return this.pass();
  }

  lose(error: Error): Promise<void> {
    this.entries.at(-1)?.lose(error);
    return this.pass();
  }

  #grant({ space, name }: EntryRequest): HeldEntry {
    const ends = { giveBack: async () => undefined, lost: () => undefined, releasedAfterLoss: () => undefined };
    const fencingToken = this.entries.length + 1;
    const entry = new HeldEntry({ space, name, kind: undefined, lease: Object(this.lease), fencingToken, ...ends });
    this.entries.push(entry);
    return entry;
  }
}
