import type { StorePreview } from '@latchkey/replica';
import type { ClusterNode } from '../cluster/cluster-node.js';
import type { EarlyRenewals } from '../leases/early-renewals/early-renewals.js';

/** What a process does for the load of the store that it has claimed. */
export type TakeoverSteps = {
  /** Makes the store safe to serve. Awaits `onLeasesKept` first, unless the leases must end. */
  prepare(onLeasesKept: (store: StorePreview) => Promise<void>): Promise<void>;
  allowsRenewals(): boolean;
  /** Whether to let clients in for their renewals. */
  setRenewing(isRenewing: boolean): void;
  /** For how long this thread has been busy in all. */
  busyMs(): number;
  start(): Promise<void>;
  isStopped(): boolean;
  sleep(durationMs: number): Promise<void>;
};

const REPLAY_POLL_MS = 5;

/** Starts a node and waits for its replay. Leases are renewed meanwhile, and no longer, whatever the outcome. */
export async function loadForTakeover(
  { node, early }: { readonly node: ClusterNode; readonly early: EarlyRenewals },
  steps: TakeoverSteps,
): Promise<void> {
  try {
    await steps.prepare(async (store) => {
      const busyBeforeMs = steps.busyMs();
      if (steps.allowsRenewals()) await early.begin(store);
      if (early.loading === null) return;
      steps.setRenewing(true);
      await early.headStart(steps.busyMs() - busyBeforeMs);
    });
    await steps.start();
    while (!steps.isStopped() && isReplaying(node)) await steps.sleep(REPLAY_POLL_MS);
  } finally {
    steps.setRenewing(false);
    early.end();
  }
}

/** False also for a node in trouble, which must get clients in order to tell them about it. */
function isReplaying({ replica, hasCaughtUp }: ClusterNode): boolean {
  const { phase, storeTrouble, membership } = replica.status();
  const isHealthy = (phase === 'admitting' || phase === 'running') && storeTrouble === null;
  return !hasCaughtUp && isHealthy && membership.voters.length === 1;
}
