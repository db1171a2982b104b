import { invariant, type LogIndex, type NodeId } from '@latchkey/raft';
import type { IdentityStore, LossReason, NewHistory, PeerRecord, StoreIdentity } from '@latchkey/replica';
import type { KeyValueCheckpointStore } from './checkpoint-store.js';
import type { ClaimedStore } from './claimed-store.js';
import { emptyHead, type Head } from './head.js';
import { IDENTITY_KEY, readIdentity, readLabel, withClaim, type StoredIdentity } from './identity-records.js';
import { jsonRecord } from './records.js';

export class KeyValueIdentityStore implements IdentityStore {
  constructor(
    private readonly store: ClaimedStore,
    private readonly checkpoints: KeyValueCheckpointStore,
  ) {}

  async identify(): Promise<StoreIdentity> {
    // Read first: damage that prevented the claim must be reported as damage, not as fencing.
    const identity = await readIdentity(this.store.connection);
    await readLabel(this.store.connection);
    const head = await this.store.headIfIntact();
    const isNew = head?.hardState.currentTerm === 0 && head.hardState.votedFor === null && head.lastIndex === 0;
    return { ...identity, claims: identity.claims.map(({ epoch, mark }) => ({ epoch, mark })), isNew };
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

  markLost(reason: LossReason): Promise<void> {
    return this.update(({ lost }) => ({ lost: lost ?? reason }));
  }

  wantVoteBack(node: NodeId): Promise<void> {
    return this.update(({ peers }) => ({ wantsVoteBack: true, peers: peers.filter((peer) => peer.node !== node) }));
  }

  startAnew(history: NewHistory): Promise<void> {
    const reset = (identity: StoredIdentity): StoredIdentity =>
      withClaim({ ...identity, ...history, claims: [], founders: [], lost: null }, identity.epoch);
    return this.checkpoints.discardHistory(() => this.update(reset, emptyHead()));
  }

  /** Rewrites the head with the same contents. */
  testWrite(): Promise<void> {
    return this.store.updateEvenIfDamaged(() => ({}));
  }

  private update(change: (identity: StoredIdentity) => Partial<StoredIdentity>, head?: Head): Promise<void> {
    return this.store.updateEvenIfDamaged(async () => {
      const identity = await readIdentity(this.store.connection);
      return { changes: [jsonRecord(IDENTITY_KEY, { ...identity, ...change(identity) })], ...(head && { head }) };
    });
  }
}
