import type { LogIndex } from '@latchkey/raft';
import { ReplicaError, type Clock, type ProposeOptions, type Replica } from '@latchkey/replica';
import {
  BASE_CLUSTER_VERSION,
  BEHAVIOURS,
  clockRevision,
  MAX_CLOCK_DIFFERENCE_MS,
  MAX_CLOCK_REVISION,
  RESTORE_REVISION_STEP,
  revision,
  type ApplyResult,
  type Revision,
  type StateReader,
} from '@latchkey/state-machine';
import type { PartLogger } from '../ports/loggers.js';
import type { Standbys } from '../standby/standbys.js';
import type { PeerVersions } from './peer-versions.js';

const POLL_MS = 20;
const MAX_WAIT_MS = 5_000;
const MAY_REPEAT = 'cannot raise the tokens by the clock, so they could repeat if they have jumped since the backup';

export type RestoreJumpParts = {
  readonly replica: Pick<Replica<ApplyResult>, 'status' | 'propose' | 'readBarrier'>;
  readonly reader: Pick<StateReader, 'revision' | 'compactRevision' | 'historyId' | 'clusterVersion'>;
  readonly peers: Pick<PeerVersions, 'of' | 'own'>;
  /** A process with standbys has raised the revision before its node starts. */
  readonly standbys?: Standbys | undefined;
  readonly clock: Clock;
  readonly logger: PartLogger;
};

/**
 * Raises the revision of a restored cluster to the clock. Its nodes are restored at different times and must have the same
 * state, so the first leader does that through the log, and no node serves before. See decision 14.
 */
export class RestoreJump {
  private waiting: Promise<void> | null = null;
  private isWaived = false;

  constructor(private readonly parts: RestoreJumpParts) {}

  /** The state is as a restore has left it. The entry with the jump also sets the history id. */
  get isDue(): boolean {
    const { reader, standbys } = this.parts;
    if (reader.revision !== reader.compactRevision || reader.revision < RESTORE_REVISION_STEP) return false;
    return reader.historyId === null && standbys === undefined && !this.isWaived;
  }

  /** Unlike in an upgrade, a member that is not connected holds nothing back: tokens cannot wait for it. */
  get isPossible(): boolean {
    const { reader, replica, peers } = this.parts;
    if (reader.clusterVersion >= BEHAVIOURS.jumps) return true;
    // Latchkey 0.1 announces nothing, and can load no later state.
    const unannounced = reader.clusterVersion === BASE_CLUSTER_VERSION ? BASE_CLUSTER_VERSION : Infinity;
    const versions = replica.status().connectedPeers.map((peer) => peers.of(peer)?.maxClusterVersion ?? unannounced);
    return Math.min(peers.own.maxClusterVersion, ...versions) >= BEHAVIOURS.jumps;
  }

  /** Chooses the new revision. The cluster must serve even if the clock is of no use. */
  target(): Revision {
    const { reader, clock, logger } = this.parts;
    const nowMs = clock.wallTimeMs();
    // The restore may have used the clock of another machine.
    const byClock = clockRevision(reader.revision < clockRevision(nowMs) ? nowMs : nowMs + MAX_CLOCK_DIFFERENCE_MS);
    if (reader.revision < byClock && byClock <= MAX_CLOCK_REVISION) return revision(byClock);
    logger.warn(MAY_REPEAT, {
      problem: `the revision is ${reader.revision}, and the clock gives ${clockRevision(nowMs)}`,
    });
    // Either clock may be the wrong one. A step beyond their difference would put these tokens above those of a later restore.
    const step = byClock > MAX_CLOCK_REVISION ? Infinity : reader.revision - clockRevision(nowMs);
    const stepped = reader.revision + Math.min(step, RESTORE_REVISION_STEP);
    return revision(Math.min(stepped, Math.max(reader.revision, MAX_CLOCK_REVISION)));
  }

  /** Call when the cluster begins without a jump. */
  warnOfVersion(): void {
    const problem = `a member keeps the cluster version below ${BEHAVIOURS.jumps}, so they continue from the revision that the restore printed`;
    this.parts.logger.warn(MAY_REPEAT, { problem });
  }

  /** The replica's, but after the jump. */
  propose(command: Uint8Array, options?: ProposeOptions): Promise<ApplyResult> {
    const { replica } = this.parts;
    return this.wait()?.then(() => replica.propose(command, options)) ?? replica.propose(command, options);
  }

  /** The replica's, but after the jump. */
  readBarrier(): Promise<LogIndex> {
    const { replica, reader } = this.parts;
    if (reader.historyId !== null) return replica.readBarrier();
    // Only after the first barrier has the state been loaded.
    return replica.readBarrier().then((index) => this.wait()?.then(() => replica.readBarrier()) ?? index);
  }

  /** Null if this node may serve. Callers resume in their order. @throws ReplicaError, and nothing was done */
  private wait(): Promise<void> | null {
    if (this.waiting === null && this.isDue) this.waiting = this.poll().finally(() => (this.waiting = null));
    return this.waiting;
  }

  private async poll(): Promise<void> {
    const { replica, clock, reader } = this.parts;
    await replica.readBarrier();
    for (const endMs = clock.nowMs() + MAX_WAIT_MS; this.isDue && clock.nowMs() < endMs; await replica.readBarrier())
      await new Promise<void>((resolve) => void clock.setTimer(POLL_MS, resolve));
    if (!this.isDue) return;
    // A cluster that stays at the version of Latchkey 0.1 never gets a history id.
    this.isWaived = reader.clusterVersion === BASE_CLUSTER_VERSION && !this.isPossible;
    if (this.isWaived) return this.warnOfVersion();
    throw new ReplicaError('NO_LEADER', 'safe', 'no leader has raised the restored revision yet; request not executed');
  }
}
