/** The pause between two heartbeats. Each is one statement, which also reads the others' heartbeats. */
export const BEAT_MS = 800;
/** The pause after a failed heartbeat, and while the owner's is overdue. */
export const QUICK_BEAT_MS = 200;
/** The first pause after a hint of a change. It doubles up to `BEAT_MS`. */
export const EAGER_BEAT_MS = 20;
/** An owner whose heartbeat stands still for this long is replaced. */
export const SILENCE_MS = 2_500;
/** The same while it loads, which can block its thread. */
export const LOADING_SILENCE_MS = 15_000;
/** The same for a pooled owner whose link has ended too. It has then missed a heartbeat. */
export const UNLINKED_SILENCE_MS = 1_100;
/** An owner that has had no response for this long takes no new clients, because it may be replaced. */
export const CUT_OFF_MS = 2_000;
/** A heartbeat that takes this long shows a slow database, which then counts as slow for `SLOW_SPELL_MS`. */
export const SLOW_BEAT_MS = 400;
export const SLOW_SPELL_MS = 4_000;
/** A standby that has had no link to the owner for this long says so. */
export const UNREACHABLE_MS = 3_000;
/** An absent process stays listed for this long, and holds the cluster version back, because it may reconnect. */
export const FORGET_MS = 30_000;
/** A process whose claim or node has failed lets the others try first. */
export const CLAIM_PAUSE_MS = 1_000;
/** How long a stop waits for the node to stop, and then for a successor. */
export const HANDOVER_MS = 1_500;
/** How long a process leaves a vacant store to a standby that would serve better. */
export const DEFER_MS = 3_000;
/** Unless a client calls it, a process that the owner could not reach lets the owner return or restart for a default TTL. */
export const ONE_WAY_MS = 10_000;
/** How long the others wait for a silent owner that has the only good copy of the data. */
export const ONLY_COPY_MS = 60_000;
/** A new process may displace an owner that it cannot reach twice, after this long without a link. The first client may be a mere test. */
export const TRIALS_AFTER_MS: readonly number[] = [UNREACHABLE_MS, 5_000];
/** A new process that may not displace the owner is ready for this long, so that a deploy goes on to stop an old one. */
export const DEPLOY_MS = 120_000;
/** How long the clients get to move to such a process. Their sessions must outlast it, and a second takeover. */
export const TAKE_BACK_MS = 2_000;
