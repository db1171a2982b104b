import { invariant, type LogIndex, type NodeId } from '@latchkey/raft';
import {
  LogStoreError,
  type IdentityStore,
  type LossReason,
  type NewHistory,
  type PeerRecord,
  type StoreIdentity,
} from '@latchkey/replica';
import type { LmdbCheckpointStore } from '../checkpoint/lmdb-checkpoint-store.js';
import type { RecordFile } from '../file/record-file.js';
import { testGrowth } from '../file/test-write.js';
import { headRecord, readHead, type LogHead } from '../log/log-head.js';
import { SEGMENT_SIZES } from '../segments/segment-supply.js';
import type { StoreDirectory, StoreFiles } from '../store-directory.js';
import { claimStore, identityRecord, readIdentity, withClaim, type StoredIdentity } from './identity-record.js';

type IdentityChange = (identity: StoredIdentity) => Partial<StoredIdentity>;

export class LmdbIdentityStore implements IdentityStore {
  constructor(
    private readonly directory: StoreDirectory,
    private readonly checkpoints: LmdbCheckpointStore,
  ) {}

  async identify(): Promise<StoreIdentity> {
    const files = await this.directory.open();
    const { log } = files;
    // Read first: damage that prevented the claim must be reported as damage, not as fencing.
    const identity = readIdentity(log);
    log.assertOwner();
    return { ...identity, claims: identity.claims.map(({ epoch, mark }) => ({ epoch, mark })), isNew: isNew(files) };
  }

  keepClaim(epoch: number): Promise<void> {
    return this.update(({ claims }) => ({
      claims: claims.map((claim) => (claim.epoch === epoch ? { ...claim, isKept: true } : claim)),
    }));
  }

  rememberFounders(founders: readonly NodeId[]): Promise<void> {
    return this.update((identity) => {
      invariant(identity.founders === null, 'the initial members are stored already');
      return { founders };
    });
  }

  rememberJoined(index: LogIndex): Promise<void> {
    return this.update(({ joinedIndex }) => (index > joinedIndex ? { joinedIndex: index } : {}));
  }

  rememberPeers(records: readonly PeerRecord[]): Promise<void> {
    return this.update(({ peers }) => ({
      peers: [...new Map([...peers, ...records].map((peer) => [peer.node, peer])).values()],
    }));
  }

  forgetPeers(nodes: readonly NodeId[]): Promise<void> {
    return this.update(({ peers }) => ({ peers: peers.filter((peer) => !nodes.includes(peer.node)) }));
  }

  async markLost(reason: LossReason): Promise<void> {
    const { directory } = this;
    const mark: IdentityChange = ({ lost }) => ({ lost: lost ?? reason });
    if (!directory.wasReplaced()) return this.update(mark);
    await directory.useReplacement(async (files) => {
      await claimStore(files, directory.options);
      await updateIdentity(files.log, mark);
    });
  }

  wantVoteBack(node: NodeId): Promise<void> {
    return this.update(({ peers }) => ({ wantsVoteBack: true, peers: peers.filter((peer) => peer.node !== node) }));
  }

  async startAnew(history: NewHistory): Promise<void> {
    const { log, state, segments } = this.directory.owned();
    const reset = (head: LogHead): Promise<void> => {
      const identity = { ...readIdentity(log), ...history, claims: [], founders: [], lost: null };
      return log.commit([identityRecord(withClaim(identity, identity.epoch)), headRecord(head)]);
    };
    await state.exclusive(() => log.exclusive(() => segments.reset(reset)));
    await this.checkpoints.discardHistory();
  }

  async testWrite(): Promise<void> {
    const { log, state } = this.directory.owned();
    await testGrowth(log.path, SEGMENT_SIZES.maxBytes);
    await testGrowth(state.path);
  }

  private async update(change: IdentityChange): Promise<void> {
    await updateIdentity(this.directory.owned().log, change);
  }
}

function updateIdentity(log: RecordFile, change: IdentityChange): Promise<void> {
  return log.exclusive(() => {
    const identity = readIdentity(log);
    return log.commit([identityRecord({ ...identity, ...change(identity) })]);
  });
}

function isNew({ log, segments }: StoreFiles): boolean {
  try {
    const { hardState, lastIndex } = segments.end(readHead(log));
    return hardState.currentTerm === 0 && hardState.votedFor === null && lastIndex === 0;
  } catch (error) {
    if (error instanceof LogStoreError && error.code === 'corrupt') return false;
    throw error;
  }
}
