import type { DataFacts, ListedProcess, ProcessEntry } from '@latchkey/replica';
import { whyKeyIsMissing } from '../cluster/encryption/key-agreement.js';
import { TRIALS_AFTER_MS, UNREACHABLE_MS } from '../options/election-times.js';
import type { NodeFacts } from './node-facts.js';
import { stanceOf, type Stance } from './stance.js';

type Published = Pick<ProcessEntry, 'reachesActive' | 'hasReachedOwner' | 'isOnTrial' | 'data'>;

/** What one heartbeat shows to a process without the claim. */
export type Outlook = {
  readonly self: Omit<ProcessEntry, keyof Published>;
  readonly owner: ListedProcess | null;
  readonly live: readonly ListedProcess[];
  readonly vacancy: string | null;
  readonly isLinked: boolean;
  readonly isOwnerOverdue: boolean;
  readonly pausedMs: number;
  /** The id under which this process loaded the state that it still has in memory. */
  readonly copyOf: string | null;
};

/** Remembers, from one heartbeat to the next, what `stanceOf` needs to know. */
export class Succession {
  private data: DataFacts | undefined;
  /** The keys of the previous owner, if it did not record which ones the secrets need. Latchkey 0.6 does not. */
  private unrecordedKeys: DataFacts['keys'] = [];
  private ownerId: string | null = null;
  private ownerKey: string | null = null;
  private isWithOwner = false;
  /** This process was the previous owner, reached it, or could have taken the claim back from it. */
  private wasDisplaced = false;
  private mayTakeBack = false;
  private unreachedMs = 0;
  private vacantMs = 0;
  /** One for each time that this process may still displace an owner that it cannot reach. */
  private trialsAfterMs: readonly number[] = TRIALS_AFTER_MS;
  private isOnTrial = false;
  /** Its link to the previous owner may have worked one way only. The trial waits for the load, which can delay links. */
  private isTrialAfterLoad = false;
  private isVacant = false;
  private relieved: string | null = null;

  constructor(private readonly own: Pick<ProcessEntry, 'contact' | 'build'>) {}

  get published(): Published {
    return {
      reachesActive: this.unreachedMs < UNREACHABLE_MS,
      hasReachedOwner: this.isWithOwner,
      ...(this.isOnTrial && { isOnTrial: true }),
      ...(this.data && { data: this.data }),
    };
  }

  /** This process has had the claim, or reached a process that had it. */
  get hasBeenReady(): boolean {
    return this.trialsAfterMs.length < TRIALS_AFTER_MS.length;
  }

  /** Whether `id` was the last to load the store. */
  wasLastLoadedBy(id: string | null): boolean {
    return this.data?.loadedBy === id;
  }

  /** Whether `other` has a key that current secrets need, and this process lacks. */
  hasMissingKey(other: ProcessEntry): boolean {
    return (this.data?.keys ?? []).some(
      (key) => whyKeyIsMissing(this.own.build.keys, key) !== null && whyKeyIsMissing(other.build.keys, key) === null,
    );
  }

  /** Call with the owner of each view. */
  sawOwner(id: string | null, owner: ListedProcess | null): void {
    const key = owner?.contact.publicKey ?? null;
    const isOwn = key === this.own.contact.publicKey;
    if (!isOwn) this.data = owner?.data;
    if (!isOwn) this.unrecordedKeys = this.data === undefined ? (owner?.build.keys ?? []) : [];
    if (id !== this.ownerId) this.unreachedMs = this.vacantMs = 0;
    this.ownerId = id;
    if (key !== this.ownerKey) {
      if (isOwn) this.claimed();
      else this.isOnTrial = false;
      this.ownerKey = key;
      this.wasDisplaced = (this.isWithOwner || this.mayTakeBack) && !isOwn;
      this.isWithOwner = isOwn;
    }
    this.mayTakeBack = this.wasDisplaced && owner?.isOnTrial === true;
    if (this.mayTakeBack) this.trialsAfterMs = [];
  }

  /** Call while this process serves from a store that it has loaded as `id`. */
  served(id: string, { clusterVersion, keyIds, hasOldSessions }: NodeFacts): void {
    const before = [...(this.data?.keys ?? []), ...(keyIds === null ? [] : this.unrecordedKeys)];
    if (keyIds !== null) this.unrecordedKeys = [];
    const working = this.own.build.keys?.filter((key) => keyIds?.working.has(key.id) === true) ?? [];
    // A key that this process lacks stays listed, so that a process that has it can tell.
    const lacking = before.filter(
      (key) => keyIds?.failing.has(key.id) !== false && !working.some(({ check }) => check === key.check),
    );
    this.data = { loadedBy: id, clusterVersion, keys: [...working, ...lacking] };
    this.relieved = null;
    this.isOnTrial ||= this.isTrialAfterLoad;
    this.isTrialAfterLoad = false;
    if (!hasOldSessions) return;
    this.isOnTrial = false;
    this.trialsAfterMs = [];
  }

  /** Call once for each heartbeat without the claim. */
  stance({ owner, live, vacancy, pausedMs, ...outlook }: Outlook): Stance {
    const isRunning = owner?.state === 'active' || (owner?.state === 'loading' && owner.isOnTrial === true);
    if (outlook.isLinked) this.linked();
    else if (isRunning && !outlook.isOwnerOverdue) this.unreachedMs += pausedMs;
    this.vacantMs = this.isVacant && vacancy !== null ? this.vacantMs + pausedMs : 0;
    this.isVacant = vacancy !== null;
    const able = live.filter(({ state, connectProblem }) => state === 'standby' && typeof connectProblem !== 'string');
    const standbys = able.filter(({ id }) => id !== outlook.self.id && id !== owner?.id);
    return stanceOf({
      self: { ...outlook.self, ...this.published },
      owner,
      standbys,
      vacancy: vacancy === null ? null : { reason: vacancy, forMs: this.vacantMs },
      unreachedMs: this.unreachedMs,
      mayTakeBack: this.mayTakeBack,
      trialAfterMs: this.trialsAfterMs[0] ?? null,
      hasCopy: this.wasLastLoadedBy(outlook.copyOf),
      mayRelieve: this.relieved !== this.ownerKey && able.some(({ id }) => id === outlook.self.id),
    });
  }

  private claimed(): void {
    this.isOnTrial = !this.isWithOwner && !this.mayTakeBack;
    this.isTrialAfterLoad = this.isWithOwner;
    this.trialsAfterMs = this.isOnTrial && !this.isVacant ? this.trialsAfterMs.slice(1) : [];
    if (this.isWithOwner && !this.isVacant) this.relieved = this.ownerKey;
  }

  private linked(): void {
    this.unreachedMs = 0;
    this.isWithOwner = true;
    this.wasDisplaced = this.mayTakeBack = false;
    this.trialsAfterMs = [];
  }
}
