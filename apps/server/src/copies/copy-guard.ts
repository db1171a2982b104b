import { SystemClock, type Loggers, type PartLogger, type Stores } from '@latchkey/node-service';
import { HistoryLostError, LogStoreError, type StorePreview } from '@latchkey/replica';
import { createStores, type CopyWatch, type StandbyAdapters } from '../adapters/adapters.js';
import { WitnessFile } from './witness-file.js';
import type { NodeSettings } from '../settings/settings.js';
import { storeRepairs } from './store-repairs.js';

/** Keeps a process with standbys from issuing a token twice on a copy of its database (docs/reference/database-copies.md). */
export class CopyGuard {
  readonly watch: CopyWatch;
  private readonly logger: PartLogger;
  private readonly clock = new SystemClock();
  private preview: InstanceType<StandbyAdapters['PostgresPreview']> | null = null;
  private readonly previewEnd = (): Promise<void> | null => this.preview?.end ?? null;

  constructor(
    private readonly settings: NodeSettings,
    loggers: Loggers,
    private readonly adapters: Pick<StandbyAdapters, 'CopyWatch' | 'PostgresPreview'>,
  ) {
    const logger = (this.logger = loggers.part('store'));
    const { databaseUrl: url, nodeId } = settings;
    const witness = new WitnessFile(settings, logger);
    this.watch = new adapters.CopyWatch({ url, nodeId, logger, witness, clock: this.clock });
  }

  /** Stores that fail as `fenced` on a copy. They connect at their first load. */
  stores(claimedAs: string): Promise<Stores> {
    return createStores(this.settings, this.logger, {
      claimedAs,
      copies: this.watch,
      previewEnd: this.previewEnd,
      takePreviewedRows: () => this.preview?.takeLogRows(claimedAs) ?? [],
    });
  }

  /**
   * Call between the claim and the start of the node. Raises the tokens unless the store is proved to continue.
   * @param onLeasesKept is awaited before that, unless the leases must end
   * @throws LogStoreError
   */
  prepare(claimedAs: string, onLeasesKept?: (store: StorePreview) => Promise<void>): Promise<void> {
    const { settings, logger, clock, previewEnd } = this;
    const { databaseUrl: url, nodeId } = settings;
    const openStores = (): Promise<Stores> => createStores(settings, logger, { claimedAs, previewEnd });
    return this.watch.prepare(claimedAs, {
      ...storeRepairs({ settings, logger, clock, openStores }),
      keepsLeases: async ({ storeId, place }) => {
        this.preview = new this.adapters.PostgresPreview({ url, nodeId, owner: claimedAs, storeId, place });
        await onLeasesKept?.(this.preview);
      },
    });
  }

  /** Returns the error to report for a failed node. A restore in progress looks like damage, but is no reason to exit. */
  async explain(claimedAs: string, error: unknown): Promise<unknown> {
    const isDamage = error instanceof HistoryLostError || (error instanceof LogStoreError && error.code === 'corrupt');
    if (!isDamage || !(await this.watch.mayBeReplaced(claimedAs))) return error;
    const summary = 'the database may be an incomplete copy';
    return new LogStoreError('unavailable', `${summary}: ${error.message}`, { summary, cause: error });
  }
}
