import type { LogIndex, Membership, NodeId, Role, SnapshotMeta, Term } from '@latchkey/raft';
import type { RejoinReason, ReplicaObserver } from '@latchkey/replica';
import type { PartLogger } from '../ports/loggers.js';
import { Listeners } from '../runtime/listeners.js';

type RoleChange = { readonly role: Role; readonly term: Term; readonly leaderId: NodeId | null };
type Persisted = { readonly entryCount: number; readonly byteCount: number; readonly durationMs: number };
type Checkpointed = { readonly index: LogIndex; readonly durationMs: number };
type StateDifference = { readonly peer: NodeId; readonly index: LogIndex };
type StoreFailure = Parameters<NonNullable<ReplicaObserver['storeFailed']>>[0];
type SnapshotTransfer = Parameters<NonNullable<ReplicaObserver['snapshotTransfer']>>[0];

/** Passes the replica's events on to listeners and to the log. */
export class NodeEvents implements ReplicaObserver {
  private readonly onRole = new Listeners<RoleChange>();
  private readonly onLeadership = new Listeners<Term>();
  private readonly onPersist = new Listeners<Persisted>();
  private readonly onCheckpoint = new Listeners<Checkpointed>();
  private readonly onTransfer = new Listeners<SnapshotTransfer>();
  private readonly onPeer = new Listeners<NodeId>();
  private readonly onMembership = new Listeners<Membership>();
  private readonly onRemoval = new Listeners<null>();
  private readonly onDifference = new Listeners<StateDifference>();
  private readonly onStoreFailure = new Listeners<StoreFailure>();
  private readonly onFailure = new Listeners<Error>();

  readonly onRoleChanged = this.onRole.add;
  readonly onLeadershipReady = this.onLeadership.add;
  readonly onPersisted = this.onPersist.add;
  readonly onCheckpointed = this.onCheckpoint.add;
  readonly onSnapshotTransfer = this.onTransfer.add;
  /** Adds a listener for a peer connecting or disconnecting. */
  readonly onPeerChanged = this.onPeer.add;
  /** Adds a listener for this node's removal from the cluster. */
  readonly onRemoved = this.onRemoval.add;
  readonly onMembershipChanged = this.onMembership.add;
  readonly onStateDiffers = this.onDifference.add;
  readonly onStoreFailed = this.onStoreFailure.add;
  readonly onFailed = this.onFailure.add;

  constructor(private readonly logger: PartLogger) {}

  roleChanged(change: RoleChange): void {
    this.logger.info('role changed', { role: change.role, term: change.term, leader: change.leaderId });
    this.onRole.tell(change);
  }

  leadershipReady(term: Term): void {
    this.logger.info('leading', { term });
    this.onLeadership.tell(term);
  }

  persisted(batch: Persisted): void {
    this.onPersist.tell(batch);
  }

  peerChanged(change: { readonly peer: NodeId; readonly connected: boolean }): void {
    this.logger.info(change.connected ? 'peer connected' : 'peer disconnected', { peer: change.peer });
    this.onPeer.tell(change.peer);
  }

  checkpointed(checkpoint: Checkpointed): void {
    this.logger.debug('checkpoint saved', checkpoint);
    this.onCheckpoint.tell(checkpoint);
  }

  /**
   * Only logs. Code that follows the applied state uses `AppliedState.onReplaced`, which is called in the same turn.
   */
  snapshotInstalled({ index, term }: SnapshotMeta): void {
    this.logger.info('the state was replaced by a snapshot', { index, term });
  }

  snapshotTransfer(transfer: SnapshotTransfer): void {
    this.logger.info(`snapshot ${transfer.direction === 'out' ? 'to' : 'from'} a peer: ${transfer.state}`, transfer);
    this.onTransfer.tell(transfer);
  }

  membershipChanged(membership: Membership): void {
    const { voters, votersOutgoing, learners } = membership;
    this.logger.info('membership changed', { voters, votersOutgoing, learners });
    this.onMembership.tell(membership);
  }

  rejoining(reason: RejoinReason | null): void {
    if (reason === null) this.logger.info('rejoin complete');
    else
      this.logger.error(
        'discarding local state and rejoining as a learner, once a leader allows it. Nothing is deleted before that; a cluster of one node needs a restore',
        { reason },
      );
  }

  /** Passes on every mismatch, so that each is counted. The replica itself warns only now and then. */
  stateHashDiffers(difference: StateDifference): void {
    this.logger.debug('state hash mismatch with a peer', difference);
    this.onDifference.tell(difference);
  }

  storeFailed(failure: StoreFailure): void {
    this.onStoreFailure.tell(failure);
  }

  removed(): void {
    this.onRemoval.tell(null);
  }

  failed(error: Error): void {
    this.logger.fatal('the replica failed', { error });
    this.onFailure.tell(error);
  }

  warning(message: string, details: Readonly<Record<string, unknown>>): void {
    this.logger.warn(message, details);
  }
}
