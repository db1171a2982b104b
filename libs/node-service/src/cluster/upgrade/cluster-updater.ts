import { ReplicaError, type Clock, type Replica, type Timer } from '@latchkey/replica';
import {
  BEHAVIOURS,
  CURRENT_BEHAVIOUR,
  encodeCommandBatch,
  type Command,
  type Revision,
  type StateReader,
} from '@latchkey/state-machine';
import type { PartLogger } from '../../ports/loggers.js';
import type { Standbys } from '../../ports/standbys.js';
import { ANNOUNCEMENT_WAIT_MS, type ClusterVersion } from './cluster-version.js';
import type { RestoreJump } from './restore-jump.js';
import type { VersionFloor } from './version-floor.js';

/**
 * How often the leader checks again. It covers what no announcement signals: a failed proposal, or the removal of a
 * lagging member.
 */
const RETRY_MS = 250;

export type ClusterUpdaterParts = {
  readonly replica: Pick<Replica<unknown>, 'propose' | 'status' | 'transferLeadership'>;
  readonly reader: Pick<StateReader, 'clusterVersion' | 'quotaBytes' | 'historyId'>;
  readonly clusterVersion: Pick<ClusterVersion, 'reachable' | 'buildOf'>;
  readonly floor: Pick<VersionFloor, 'version' | 'isBelow' | 'holders'>;
  readonly standbys?: Pick<Standbys, 'refresh'> | undefined;
  readonly restoreJump: RestoreJump;
  readonly quotaBytes: number;
  /** Disconnects builds that do not support the version. */
  readonly fencePeers: (version: number) => void;
  readonly clock: Clock;
  readonly logger: PartLogger;
};

/**
 * The leader's task: raises the cluster version to the floor at once, and from there to the newest that every member
 * supports. It also replicates this node's quota setting.
 */
export class ClusterUpdater {
  private leads = false;
  private leadsSinceMs = 0;
  private isProposing = false;
  private timer: Timer | null = null;

  constructor(private readonly parts: ClusterUpdaterParts) {}

  start(): void {
    this.leads = true;
    this.leadsSinceMs = this.parts.clock.nowMs();
    this.check();
  }

  stop(): void {
    this.leads = false;
    this.timer?.cancel();
  }

  check(): void {
    const { reader, quotaBytes, clock, clusterVersion, standbys, floor, restoreJump } = this.parts;
    this.timer?.cancel();
    const isSet = reader.quotaBytes === quotaBytes && reader.historyId !== null;
    if (!this.leads || (isSet && reader.clusterVersion === CURRENT_BEHAVIOUR)) return;
    this.timer = clock.setTimer(RETRY_MS, () => this.check());
    if (this.isProposing) return;
    if (floor.isBelow && !this.mayRaiseToFloor()) return;
    if (restoreJump.isDue) return void this.propose(BEHAVIOURS.jumps, restoreJump.target());
    if (floor.isBelow) return void this.propose(floor.version);
    const version = clusterVersion.reachable();
    const isRaise = version > reader.clusterVersion;
    if (isRaise && standbys !== undefined) void this.proposeIfAllFollow(version, standbys);
    else if (isRaise || !isSet) void this.propose(version);
  }

  /** A raise cannot be undone, so a connected member may forbid it. That member then leads, because it can serve. */
  private mayRaiseToFloor(): boolean {
    const { replica, floor, clusterVersion, clock } = this.parts;
    const { connectedPeers, membership } = replica.status();
    const holders = floor.holders();
    const successor = holders.find((holder) => membership.voters.includes(holder));
    if (successor !== undefined)
      replica.transferLeadership(successor).catch((error: unknown) => {
        // The next check tries again.
        if (!(error instanceof ReplicaError)) throw error;
      });
    const haveAllAnnounced = connectedPeers.every((peer) => clusterVersion.buildOf(peer) !== null);
    return holders.length === 0 && (haveAllAnnounced || clock.nowMs() - this.leadsSinceMs >= ANNOUNCEMENT_WAIT_MS);
  }

  /** An older process may have started since the last heartbeat. */
  private async proposeIfAllFollow(version: number, standbys: Pick<Standbys, 'refresh'>): Promise<void> {
    this.isProposing = true;
    const isCurrent = await standbys.refresh();
    this.isProposing = false;
    if (isCurrent && this.leads && this.parts.clusterVersion.reachable() >= version) await this.propose(version);
  }

  private async propose(version: number, jumpTo?: Revision): Promise<void> {
    const { replica, quotaBytes, fencePeers, logger } = this.parts;
    const commands: Command[] = [{ type: 'clusterUpdate', version, quotaBytes }];
    if (jumpTo !== undefined) commands.push({ type: 'revisionJump', to: jumpTo });
    // An update alone has the behaviour that introduced it: a build that is too old must read it, in order to stop.
    const behaviour = jumpTo === undefined ? BEHAVIOURS.clusterVersion : BEHAVIOURS.jumps;
    // A leader sends an entry before it stores it, and a member may be rolled back at this very moment.
    fencePeers(version);
    this.isProposing = true;
    try {
      await replica.propose(encodeCommandBatch({ origin: { type: 'none' }, commands }, behaviour));
      logger.info('cluster version and quota set', { clusterVersion: version, quotaBytes });
      if (jumpTo !== undefined) logger.info('raised the revision of the restored cluster', { revision: jumpTo });
    } catch (error) {
      if (!(error instanceof ReplicaError)) throw error;
    } finally {
      this.isProposing = false;
    }
  }
}
