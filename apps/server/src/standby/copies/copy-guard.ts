import type { Loggers, PartLogger, Stores } from '@latchkey/node-service';
import {
  HistoryLostError,
  LogStoreError,
  proposedAtMsOfEnvelope,
  type StorePreview,
  type Verdict,
} from '@latchkey/replica';
import { createStores, type CopyWatch, type FoundCopy, type StandbyAdapters } from '../../node/adapters.js';
import { WitnessFile } from '../../node/witness-file.js';
import type { NodeSettings } from '../../settings/settings.js';
import { firstRevision, revisionAfterRestart } from './first-revision.js';
import { renewStore, type Renewed } from './renew-store.js';

/** Keeps a process with standbys from issuing a token twice on a copy of its database (docs/reference/database-copies.md). */
export class CopyGuard {
  readonly watch: CopyWatch;
  private readonly logger: PartLogger;
  private preview: InstanceType<StandbyAdapters['PostgresPreview']> | null = null;
  private readonly previewEnd = (): Promise<void> | null => this.preview?.end ?? null;

  constructor(
    private readonly settings: NodeSettings,
    loggers: Loggers,
    private readonly adapters: Pick<StandbyAdapters, 'CopyWatch' | 'PostgresPreview'>,
  ) {
    const logger = (this.logger = loggers.part('store'));
    const { databaseUrl: url, nodeId } = settings;
    this.watch = new adapters.CopyWatch({ url, nodeId, logger, witness: new WitnessFile(settings, logger) });
  }

  /** Stores that fail as `fenced` on a copy. They connect at their first load. */
  stores(claimedAs: string): Promise<Stores> {
    return createStores(this.settings, this.logger, { claimedAs, copies: this.watch, previewEnd: this.previewEnd });
  }

  /**
   * Call between the claim and the start of the node. Raises the tokens unless the store is proved to continue.
   * @param onLeasesKept is awaited before that, unless the leases must end
   * @throws LogStoreError
   */
  prepare(claimedAs: string, onLeasesKept?: (store: StorePreview) => Promise<void>): Promise<void> {
    const { databaseUrl: url, nodeId } = this.settings;
    return this.watch.prepare(claimedAs, {
      keepsLeases: async ({ storeId, place }) => {
        this.preview = new this.adapters.PostgresPreview({ url, nodeId, owner: claimedAs, storeId, place });
        await onLeasesKept?.(this.preview);
      },
      renew: (copy) => this.renew(claimedAs, copy),
      msSinceLastWrite: () => this.msSinceLastWrite(claimedAs),
    });
  }

  /** Returns the error to report for a failed node. A restore in progress looks like damage, but is no reason to exit. */
  async explain(claimedAs: string, error: unknown): Promise<unknown> {
    const isDamage = error instanceof HistoryLostError || (error instanceof LogStoreError && error.code === 'corrupt');
    if (!isDamage || !(await this.watch.mayBeReplaced(claimedAs))) return error;
    const summary = 'the database may be an incomplete copy';
    return new LogStoreError('unavailable', `${summary}: ${error.message}`, { summary, cause: error });
  }

  private async renew(claimedAs: string, copy: FoundCopy): Promise<Renewed> {
    const { settings, logger } = this;
    const { reason, verdict, mayBeRestart } = copy;
    // The roster leaves out a process that has begun to stop, and that may be this one.
    const reachableVersion = Math.min(copy.reachableVersion, settings.maxClusterVersion ?? Infinity);
    const bounds = { ...copy, processNowMs: Date.now() };
    const warn = (problem: string): void =>
      logger.warn('cannot raise the tokens by the clock, so they could repeat if the database is a copy', { problem });
    const revisionAbove = (issued: number): number =>
      mayBeRestart ? revisionAfterRestart({ ...bounds, issued }, warn) : firstRevision({ ...bounds, issued });
    const renewal = { nodeId: settings.nodeId, verdict, reachableVersion, revisionAbove };
    const renewed = await this.withStores(claimedAs, (stores) => renewStore(stores, renewal));
    const finding = mayBeRestart ? 'the database may be a copy' : 'the database is a copy';
    logger.warn(`${finding}: ${outcomeOf(verdict, renewed)}`, { reason, revision: renewed.revision });
    return renewed;
  }

  private async msSinceLastWrite(claimedAs: string): Promise<number> {
    const { entries } = await this.withStores(claimedAs, ({ logStore }) => logStore.load());
    const last = entries.findLast((entry) => entry.type === 'command');
    return last === undefined ? Infinity : Date.now() - proposedAtMsOfEnvelope(last.data);
  }

  private async withStores<Result>(claimedAs: string, work: (stores: Stores) => Promise<Result>): Promise<Result> {
    const stores = await createStores(this.settings, this.logger, { claimedAs, previewEnd: this.previewEnd });
    try {
      return await work(stores);
    } finally {
      await stores.logStore.close();
    }
  }
}

function outcomeOf({ endsLeases, renamesHistory }: Verdict, { keptHistory }: Renewed): string {
  if (renamesHistory) return 'started a new history without leases, except timed holds';
  if (endsLeases) return 'raised the revision and ended the leases, except timed holds';
  const raised = 'raised the revision and kept the leases';
  return keptHistory ? raised : `${raised}, but compacted the history, which takes cluster version 9 to keep`;
}
