/**
 * The entries of `runOnce` and of cron jobs. Their callers are meant to wait for each other, and they decide themselves what the loss
 * of the lock means for a run.
 */
export const HELD_BY_JOBS: WeakSet<object> = new WeakSet();
