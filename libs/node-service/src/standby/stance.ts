import type { DataFacts, ListedProcess, ProcessEntry } from '@latchkey/replica';
import { whyKeyIsMissing } from '../cluster/encryption/key-agreement.js';
import type { Readiness } from './election-host.js';
import { DEFER_MS, DEPLOY_MS, ONE_WAY_MS, ONLY_COPY_MS, TAKE_BACK_MS } from '../options/election-times.js';

/** What a process without the claim does about it. */
export type Stance =
  | { readonly type: 'claim'; readonly reason: string }
  /** It cannot reach the owner. It is ready all the same, and claims once a client comes to it. */
  | { readonly type: 'offer'; readonly reason: string; readonly isDue: boolean }
  /** It cannot reach the owner, and may not claim. It is ready, so that a deploy stops the old processes. */
  | { readonly type: 'await' }
  /** A takeover by it would do harm, so it is not ready, and a deploy stops at it. */
  | { readonly type: 'unfit'; readonly reason: string }
  | { readonly type: 'follow' };

export type Situation = {
  readonly self: ProcessEntry;
  /** Null if the store is new, or its owner runs without standbys. */
  readonly owner: ListedProcess | null;
  /** The other standbys that are live and can open a connection. */
  readonly standbys: readonly ListedProcess[];
  /** Why the owner counts as gone, and for how long it has. */
  readonly vacancy: { readonly reason: string; readonly forMs: number } | null;
  /** For how long the owner has run without a link to this process. */
  readonly unreachedMs: number;
  /** The owner is on trial, and has displaced this process or one that it reached. */
  readonly mayTakeBack: boolean;
  /** The `unreachedMs` from which this new process may displace an owner; null if it may not. */
  readonly trialAfterMs: number | null;
  /** This process has in memory the state that the store last had. */
  readonly hasCopy: boolean;
  /** It can open a connection, and has not displaced this owner before and then failed to load. */
  readonly mayRelieve: boolean;
};

const FOLLOW: Stance = { type: 'follow' };
const ONLY_COPY = 'the store is corrupt, and the active process has the only good copy (see STORE_CORRUPT)';

/** The rule of who may take over: a process never replaces, or gets ahead of, one that would serve better. */
export function stanceOf(situation: Situation): Stance {
  const { self, owner, standbys, vacancy } = situation;
  const mayReturn = owner?.state !== 'stopping' && (vacancy?.forMs ?? 0) < ONLY_COPY_MS;
  if (owner?.damage === 'hasCopy' && mayReturn && !isSame(owner, self)) return { type: 'unfit', reason: ONLY_COPY };
  if (vacancy !== null) {
    // A process that has just failed to load is not waited for again.
    const isAwaited = (other: ListedProcess): boolean =>
      comesFirst(other, self, owner) && !(owner?.state === 'loading' && isSame(owner, other));
    const { reason, forMs } = vacancy;
    if (forMs < DEFER_MS && standbys.some(isAwaited)) return FOLLOW;
    // A better owner that is only paused would take the claim back, and two takeovers cost more than the pause.
    const mayBePaused = owner?.state === 'active' && owner.heartbeat !== null;
    const isWorse = mayBePaused && whyWorse(self, owner, self.data) !== null;
    const needsClient = (isUnreached(self, owner) && forMs < ONE_WAY_MS) || (isWorse && forMs < DEFER_MS);
    return needsClient ? { type: 'offer', reason, isDue: true } : { type: 'claim', reason };
  }
  if (owner === null) return FOLLOW;
  if (owner.damage === 'noCopy' && situation.hasCopy)
    return { type: 'claim', reason: `${owner.name} cannot load the store, whose data this process still has` };
  const flaw = whyWorse(self, owner, self.data);
  if (flaw !== null) return { type: 'unfit', reason: `this process must not replace the active one: it ${flaw}` };
  if (self.hasReachedOwner !== true) return stanceWithoutLink(situation, owner);
  const ownersFlaw = owner.state === 'active' && situation.mayRelieve ? whyWorse(owner, self, self.data) : null;
  return ownersFlaw === null ? FOLLOW : { type: 'claim', reason: `${owner.name} ${ownersFlaw}` };
}

export function readinessOf(stance: Stance | null, hasBeenReady: boolean): Readiness {
  if (stance?.type === 'unfit') return { problem: stance.reason };
  // A link that is merely slow to come up must not make a new process look ready.
  const isUnlinked = stance?.type === 'offer' && (stance.isDue || hasBeenReady);
  return isUnlinked || stance?.type === 'await' ? 'offered' : 'ofTarget';
}

/** Nothing tells a deploy without a private network from a laptop with the same URL, except where the clients go. */
function stanceWithoutLink(situation: Situation, owner: ListedProcess): Stance {
  const { standbys, unreachedMs, trialAfterMs } = situation;
  if (situation.mayTakeBack) {
    const reason = `the clients have not moved to ${owner.name}, which this process cannot reach`;
    return { type: 'offer', reason, isDue: unreachedMs >= TAKE_BACK_MS };
  }
  if (trialAfterMs === null) return FOLLOW;
  // Processes that reach each other give way only to as many new ones.
  const linkedCount = standbys.filter(hasReachedOwner).length;
  if (linkedCount > standbys.length - linkedCount)
    return unreachedMs >= trialAfterMs && unreachedMs < DEPLOY_MS ? { type: 'await' } : FOLLOW;
  const reason = `clients come to this new process, which cannot reach ${owner.name}`;
  return { type: 'offer', reason, isDue: unreachedMs >= trialAfterMs };
}

/** Locks come before secrets: a process that clients may not reach is the last resort. */
function comesFirst(other: ProcessEntry, self: ProcessEntry, owner: ProcessEntry | null): boolean {
  if (isTooOld(other, self.data) !== isTooOld(self, self.data)) return isTooOld(self, self.data);
  if (hasReachedOwner(other) !== hasReachedOwner(self)) return hasReachedOwner(other);
  if (isUnreached(other, owner) !== isUnreached(self, owner)) return isUnreached(self, owner);
  return whyWorse(self, other, self.data) !== null;
}

/** Null also if each lacks something that the other has, so that no two wait for each other, or take turns. */
function whyWorse(process: ProcessEntry, other: ProcessEntry, data: DataFacts | undefined): string | null {
  if (isTooOld(process, data))
    return isTooOld(other, data) ? null : `is too old for cluster version ${data?.clusterVersion}`;
  const lackOf = (one: ProcessEntry, holder: ProcessEntry): string | undefined =>
    (data?.keys ?? [])
      .filter((key) => whyKeyIsMissing(holder.build.keys, key) === null)
      .flatMap((key) => whyKeyIsMissing(one.build.keys, key) ?? [])[0];
  const lack = lackOf(process, other);
  return lack === undefined || lackOf(other, process) !== undefined ? null : `${lack}, which secret settings need`;
}

const isTooOld = ({ build }: ProcessEntry, data: DataFacts | undefined): boolean =>
  (build.supportedClusterVersion ?? build.maxClusterVersion) < (data?.clusterVersion ?? 0);

const hasReachedOwner = (process: ProcessEntry): boolean => process.hasReachedOwner === true;

const isUnreached = ({ contact }: ProcessEntry, owner: ProcessEntry | null): boolean =>
  owner?.unreached?.includes(contact.publicKey) === true;

const isSame = (one: ProcessEntry, other: ProcessEntry): boolean => one.contact.publicKey === other.contact.publicKey;
