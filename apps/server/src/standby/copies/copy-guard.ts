import type { Loggers, PartLogger, Stores } from '@latchkey/node-service';
import { HistoryLostError, LogStoreError } from '@latchkey/replica';
import { createStores, type CopyWatch, type FoundCopy, type Renew, type StandbyAdapters } from '../../node/adapters.js';
import { WitnessFile } from '../../node/witness-file.js';
import type { NodeSettings } from '../../settings/settings.js';
import { firstRevision } from './first-revision.js';
import { renewStore } from './renew-store.js';

/** Keeps a process with standbys from issuing a token twice on a copy of its database (docs/reference/database-copies.md). */
export class CopyGuard {
  readonly watch: CopyWatch;
  private readonly logger: PartLogger;

  constructor(
    private readonly settings: NodeSettings,
    loggers: Loggers,
    adapters: Pick<StandbyAdapters, 'CopyWatch'>,
  ) {
    const logger = (this.logger = loggers.part('store'));
    const { databaseUrl: url, nodeId } = settings;
    this.watch = new adapters.CopyWatch({ url, nodeId, logger, witness: new WitnessFile(settings, logger) });
  }

  /** Stores that fail as `fenced` on a copy. They connect at their first load. */
  stores(claimedAs: string): Promise<Stores> {
    return createStores(this.settings, this.logger, { claimedAs, copies: this.watch });
  }

  /** Call between the claim and the start of the node. Starts a new history on a copy. @throws LogStoreError */
  prepare(claimedAs: string): Promise<void> {
    return this.watch.prepare(claimedAs, (copy) => this.renew(claimedAs, copy));
  }

  /** Returns the error to report for a failed node. A restore in progress looks like damage, but is no reason to exit. */
  async explain(claimedAs: string, error: unknown): Promise<unknown> {
    const isDamage = error instanceof HistoryLostError || (error instanceof LogStoreError && error.code === 'corrupt');
    if (!isDamage || !(await this.watch.mayBeReplaced(claimedAs))) return error;
    const summary = 'the database may be an incomplete copy';
    return new LogStoreError('unavailable', `${summary}: ${error.message}`, { summary, cause: error });
  }

  private async renew(claimedAs: string, copy: FoundCopy): ReturnType<Renew> {
    const { settings, logger } = this;
    const { reason, keepsLeases } = copy;
    const processNowMs = Date.now();
    const revisionAbove = (issued: number): number => firstRevision({ ...copy, processNowMs, issued });
    const stores = await createStores(settings, logger, { claimedAs });
    try {
      const { revision, position } = await renewStore(stores, { nodeId: settings.nodeId, keepsLeases, revisionAbove });
      const outcome = keepsLeases ? 'raised the revision and kept the leases' : 'started a new history without leases';
      logger.warn(`the database is a copy: ${outcome}`, { reason, revision });
      return { revision, lastIndex: position.index };
    } finally {
      await stores.logStore.close();
    }
  }
}
