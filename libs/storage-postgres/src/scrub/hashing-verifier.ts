import type { StoreVerifier, VerifiedPage } from '@latchkey/replica';
import { readRecord } from '../checkpoint/checkpoint-record.js';
import { STATE_PAGES, STATE_ROWS } from '../checkpoint/row-tables.js';
import { verifyRowTotals } from '../checkpoint/state-verifier.js';
import type { KeptConnection } from '../connection/kept-connection.js';
import { countStatements } from '../connection/pg-internals.js';
import type { StoreConnection } from '../connection/store-connection.js';
import type { PostgresLogStore } from '../postgres-log-store.js';
import { BATCH_TABLE, IDENTITY_TABLE } from '../schema-names.js';
import { guarded, STATE_TABLES, underClaim, verifyIdentity } from './scrub-steps.js';
import { LOG_TUPLES, stateTuples, verifyLogChain } from './tuple-checks.js';
import { VerifiedTuples, type Condition, type Reader } from './verified-tuples.js';

/** A range costs this process nothing unless it has changed, so it can be larger than a page. */
const PAGES_PER_RANGE = 8;

/** The scrub of a process with standbys, whose database may be metered. It fetches only what it has not seen yet. */
export class HashingVerifier implements StoreVerifier {
  private readonly log = new VerifiedTuples(LOG_TUPLES);
  private readonly state = [STATE_ROWS, STATE_PAGES].map((table) => new VerifiedTuples(stateTuples(table)));
  private statementCount = 0;

  constructor(
    private readonly logStore: PostgresLogStore,
    private readonly connection: KeptConnection,
  ) {}

  async *verify({ maxBytesPerPage }: { readonly maxBytesPerPage: number }): AsyncIterable<VerifiedPage> {
    this.statementCount = 0;
    for await (const page of this.pages(PAGES_PER_RANGE * maxBytesPerPage)) {
      yield { ...page, statementCount: this.statementCount };
      this.statementCount = 0;
    }
  }

  /** Called when the log store closes. A scrub in progress fails. */
  close(): Promise<void> {
    return this.connection.close();
  }

  private async *pages(maxBytes: number): AsyncIterable<VerifiedPage> {
    const inLog: Reader = (read) => this.use(BATCH_TABLE, ({ client }) => read(client));
    const inState: Reader = (read) => this.use(STATE_TABLES, ({ client }) => read(client));
    yield await this.use(IDENTITY_TABLE, ({ client }) => verifyIdentity(client));
    const cut = await inLog((client) => underClaim(this.logStore, client, (epoch) => verifyLogChain(client, epoch)));
    yield* this.log.pass(inLog, (bind) => `first_index > ${bind(cut, 'bigint')}`, maxBytes);
    for (let isComplete = false; !isComplete;) {
      const { generation } = (await inState(readRecord)).record;
      const scope: Condition = (bind) => `generation = ${bind(generation, 'bigint')}`;
      for (const table of this.state) yield* table.pass(inState, scope, maxBytes);
      const total = await inState((client) => verifyRowTotals(client, true));
      yield { table: STATE_TABLES, rowCount: total.rowCount, byteCount: 0 };
      isComplete = total.generation === generation;
    }
  }

  private use<Result>(table: string, work: (connection: StoreConnection) => Promise<Result>): Promise<Result> {
    return guarded(this.logStore.options.url, table, () =>
      this.connection.use((connection) => {
        const stopCounting = countStatements(connection.client);
        return work(connection).finally(() => (this.statementCount += stopCounting()));
      }),
    );
  }
}
