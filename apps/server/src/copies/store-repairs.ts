import type { PartLogger, Stores } from '@latchkey/node-service';
import { proposedAtMsOfEnvelope, type Clock, type FoundCopy, type StoreRepairs, type Verdict } from '@latchkey/replica';
import type { NodeSettings } from '../settings/settings.js';
import { firstRevision, revisionAfterRestart } from './first-revision.js';
import { renewStore, type Renewed } from './renew-store.js';

export type RepairParts = {
  readonly settings: Pick<NodeSettings, 'nodeId'>;
  readonly logger: Pick<PartLogger, 'warn'>;
  readonly clock: Pick<Clock, 'wallTimeMs'>;
  /** Stores that load a copy too. */
  readonly openStores: () => Promise<Stores>;
};

/** Carries out what `CopyWatch` decides. */
export function storeRepairs(parts: RepairParts): StoreRepairs {
  return {
    renew: (copy) => withStores(parts, (stores) => renewCopy(stores, parts, copy)),
    msSinceLastWrite: () => msSinceLastWrite(parts),
  };
}

export async function renewCopy(
  stores: Stores,
  parts: Omit<RepairParts, 'openStores'>,
  copy: FoundCopy,
): Promise<Renewed> {
  const { settings, logger, clock } = parts;
  const { reason, verdict, mayBeRestart } = copy;
  const bounds = { ...copy, processNowMs: clock.wallTimeMs() };
  const warn = (problem: string): void =>
    logger.warn('cannot raise the tokens by the clock, so they could repeat if the database is a copy', { problem });
  const revisionAbove = (issued: number): number =>
    mayBeRestart ? revisionAfterRestart({ ...bounds, issued }, warn) : firstRevision({ ...bounds, issued });
  const renewal = { nodeId: settings.nodeId, verdict, revisionAbove, clock };
  const renewed = await renewStore(stores, renewal);
  const finding = mayBeRestart ? 'the database may be a copy' : 'the database is a copy';
  logger.warn(`${finding}: ${outcomeOf(verdict)}`, { reason, revision: renewed.revision });
  return renewed;
}

async function msSinceLastWrite(parts: RepairParts): Promise<number> {
  const { entries } = await withStores(parts, ({ logStore }) => logStore.load());
  const last = entries.findLast((entry) => entry.type === 'command');
  return last === undefined ? Infinity : parts.clock.wallTimeMs() - proposedAtMsOfEnvelope(last.data);
}

async function withStores<Result>(parts: RepairParts, work: (stores: Stores) => Promise<Result>): Promise<Result> {
  const stores = await parts.openStores();
  try {
    return await work(stores);
  } finally {
    await stores.logStore.close();
  }
}

function outcomeOf({ endsLeases, renamesHistory }: Verdict): string {
  if (renamesHistory) return 'started a new history without leases, except timed holds';
  if (endsLeases) return 'raised the revision and ended the leases, except timed holds';
  return 'raised the revision and kept the leases';
}
