import {
  CopyWatch,
  type ConfirmedPosition,
  type FoundCopy,
  type ProcessState,
  type StoreRepairs,
} from '@latchkey/replica';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { storeRepairs } from '../../../../apps/server/src/copies/store-repairs.js';
import { LogWriter, NODE_ID } from './log-writer.js';
import { uuidOf, type SimulatedDatabase } from './simulated-database.js';
import type { StoryClock } from './story-clock.js';

/** The real `CopyWatch` and the server's repairs, without the election, so that a test orders heartbeats and claims. */
export class WatchHost {
  readonly name: string;
  readonly watch: CopyWatch;
  readonly warnings: string[] = [];
  /** Those of the last warning. */
  details: unknown;
  writer: LogWriter;
  /** What an earlier process has noted on this machine. */
  note: ConfirmedPosition | null = null;
  private readonly logger = {
    warn: (message: string, details?: unknown): void => {
      this.warnings.push(message);
      this.details = details;
    },
  };

  /** @param database what the process's URL leads to */
  constructor(
    public database: SimulatedDatabase,
    private readonly clock: StoryClock,
  ) {
    this.name = `p${clock.tick()}`;
    this.writer = new LogWriter(database, clock);
    this.watch = new CopyWatch({
      database: { asOwner: (_owner, work) => work(this.database) },
      clock,
      uuid: () => uuidOf(clock.tick()),
      witness: { read: () => this.note },
      logger: this.logger,
    });
  }

  async beat(state: ProcessState = this.database.owner === this.name ? 'active' : 'standby'): Promise<void> {
    const { name, database, watch } = this;
    if (!database.sessions.has(name)) await watch.testify(database);
    database.sessions.add(name);
    const self = {
      name,
      contact: { addresses: [], publicKey: name },
      build: { version: '0', maxClusterVersion: CURRENT_BEHAVIOUR },
    };
    database.entries.set(name, { ...self, id: name, state, reachesActive: true, report: watch.report });
    watch.saw(database.sighting, database.view);
  }

  /** Claims, prepares and loads the store. Returns null if its tokens continue. */
  async takeOver(): Promise<FoundCopy | null> {
    await this.beat('standby');
    this.database.claim(this.name);
    const found = await this.prepare();
    await this.load(Promise.resolve());
    return found;
  }

  async prepare(overrides: Partial<StoreRepairs> = {}): Promise<FoundCopy | null> {
    const { logger, clock } = this;
    const settings = { nodeId: NODE_ID };
    const repairs = storeRepairs({ settings, logger, clock, openStores: async () => this.database.stores() });
    let found: FoundCopy | null = null;
    await this.watch.prepare(this.name, { ...repairs, renew: (copy) => repairs.renew((found = copy)), ...overrides });
    return found;
  }

  /** Loads the store under the present claim, as after a lost connection. @throws LogStoreError */
  async load(checks: Promise<void> = this.watch.assertSameTables(this.database)): Promise<void> {
    const writer = new LogWriter(this.database, this.clock);
    writer.logEnd = this.writer.logEnd;
    await this.watch.admit(this.database, this.name, writer, checks);
    this.watch.assertAdmitted();
    this.writer = writer.start();
    await this.beat();
  }
}
