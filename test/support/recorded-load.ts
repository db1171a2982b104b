import {
  checkByRevision,
  checkRegistersBySearch,
  type AppliedWrite,
  type Operation,
} from '../simulator/linearizability/index.js';
import { connect, LatchkeyError, OutcomeUnknownError, type Latchkey } from '@latchkey/sdk';
import { connectSpread, Load } from './load.js';
import { waitFor } from './wait-for.js';

const CLIENTS = 3;
/** Each after its last operation: a light load, about 200 operations a second in all. */
const PAUSE_MS = 10;
/** Longer than any fault here lasts, so that a client sees the end of it. */
const REQUEST_TIMEOUT_MS = 30_000;
const PREFIX = 'recorded/';
/** A client goes through this many keys, then through others: the search over one key is short. */
const KEYS_AT_A_TIME = 3;
const OPERATIONS_PER_KEYS = 300;
/** Generous: for a busy machine. */
const PATIENCE_MS = 60_000;

type RecordedLoadOptions = { readonly clientCount?: number; readonly pauseMs?: number; readonly sessionTtlMs?: number };

/** Clients that write unique values and read, one operation at a time each, and remember what they were told. */
export class RecordedLoad extends Load {
  /** Errors that are safe to retry. They do not count as failures. */
  readonly refusals: unknown[] = [];
  private readonly operations: Operation[] = [];
  private acknowledged = 0;

  private constructor(
    clients: Latchkey[],
    private readonly endpoints: readonly string[],
  ) {
    super(clients);
  }

  static async start(
    endpoints: readonly string[],
    { clientCount = CLIENTS, pauseMs = PAUSE_MS, sessionTtlMs }: RecordedLoadOptions = {},
  ): Promise<RecordedLoad> {
    const load = new RecordedLoad(
      await connectSpread(endpoints, clientCount, REQUEST_TIMEOUT_MS, sessionTtlMs),
      endpoints,
    );
    for (const [position, client] of load.clients.entries()) {
      const step = (count: number): Promise<void> => load.step(client, `client ${position}`, count);
      load.repeat(step, () => pauseMs);
    }
    return load;
  }

  /** The number of writes whose outcome a client could not learn. */
  get unknownCount(): number {
    return this.operations.filter(({ ending }) => ending.type === 'unknown').length;
  }

  /** Resolves when `count` more writes are acknowledged. */
  async more(count: number): Promise<void> {
    const wanted = this.acknowledged + count;
    await waitFor(`${count} more writes`, () => (this.acknowledged >= wanted ? true : null), PATIENCE_MS);
  }

  /** @throws the first failure */
  override async stop(): Promise<void> {
    await super.stop();
    this.throwFailure();
  }

  /** Everything that contradicts what the clients were told, by the store's own history and by what they saw alone. */
  async violations(): Promise<readonly string[]> {
    const applied = await this.history();
    const byRevision = checkByRevision({ operations: this.operations, applied });
    const bySearch = checkRegistersBySearch(this.operations).findings;
    return [...byRevision, ...bySearch].map(({ message }) => message);
  }

  private step(client: Latchkey, name: string, count: number): Promise<void> {
    const key = `${PREFIX}${Math.floor(count / OPERATIONS_PER_KEYS)}/${count % KEYS_AT_A_TIME}`;
    if (count % 4 === 3) return this.read(client, { name, key });
    return this.write(client, { name, key, value: `${name} #${count}` });
  }

  private async write(client: Latchkey, what: { name: string; key: string; value: string }): Promise<void> {
    const invokedAtMs = performance.now();
    const { name, key, value } = what;
    const record = (ending: Extract<Operation, { type: 'write' }>['ending']) =>
      this.operations.push({ type: 'write', client: name, key, value, invokedAtMs, ending });
    try {
      const { revision } = await client.kv.put(key, value);
      const returnedAtMs = performance.now();
      this.acknowledged += 1;
      record({ type: 'ok', returnedAtMs, result: { revision } });
    } catch (error) {
      // "Safe to retry" is a promise too: that nothing was done.
      if (error instanceof OutcomeUnknownError) record({ type: 'unknown' });
      else if (isRefusal(error)) {
        this.refusals.push(error);
        record({ type: 'failed', returnedAtMs: performance.now() });
      } else throw error;
    }
  }

  /** A get does not say at which revision it was answered; a range does. */
  private async read(client: Latchkey, { name, key }: { name: string; key: string }): Promise<void> {
    const invokedAtMs = performance.now();
    try {
      const { revision, entries } = await client.kv.range({ key });
      const result = { revision, value: entries[0]?.text() ?? null };
      const ending = { type: 'ok', returnedAtMs: performance.now(), result } as const;
      this.operations.push({ type: 'read', client: name, key, invokedAtMs, ending });
    } catch (error) {
      if (!isRefusal(error)) throw error;
      this.refusals.push(error);
    }
  }

  /** The load's writes, as a new watch from the first revision reports them. */
  async history(): Promise<readonly AppliedWrite[]> {
    const client = await connect({ endpoints: this.endpoints, requestTimeoutMs: REQUEST_TIMEOUT_MS });
    try {
      const { revision: lastRevision } = await client.kv.put('recorded-end', 'reached');
      const applied: AppliedWrite[] = [];
      const events = client.kv.watch({ prefix: '' }, { fromRevision: 1 });
      void (async () => {
        for await (const { revision, key, entry } of events) {
          applied.push({ revision, key, value: entry?.text() ?? null });
        }
      })();
      const isWhole = () => ((applied.at(-1)?.revision ?? 0) >= lastRevision ? true : null);
      await waitFor('the whole history', isWhole, PATIENCE_MS);
      await events.return();
      return applied.filter(({ key }) => key.startsWith(PREFIX));
    } finally {
      await client.close();
    }
  }
}

const isRefusal = (error: unknown): boolean => error instanceof LatchkeyError && error.retry === 'safe';
