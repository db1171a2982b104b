import type { ProcessStatus, StandbyStatus } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import type { StateReader } from '@latchkey/state-machine';
import { whyKeyIsMissing } from '../../cluster/encryption/key-agreement.js';
import { isRunning, type KnownProcess, type Standbys } from '../../ports/standbys.js';
import { takeoverSizeOf } from './takeover-size.js';

export type ProcessHealthParts = {
  readonly standbys: Standbys;
  readonly reader: Pick<StateReader, 'clusterVersion' | 'retained'>;
  /** The ids of the encryption keys with which this process decrypts current secrets. */
  readonly keysInUse: () => ReadonlySet<string>;
  readonly isReady: () => boolean;
  readonly isStoreCorrupt: () => boolean;
  readonly clock: Pick<Clock, 'nowMs'>;
};

/** Judges which processes could take over from this one. Every report and `wait-safe-to-stop` rest on it. */
export class ProcessHealth {
  readonly standbys: Standbys;
  /** By public key, which lasts as long as the process. */
  private readonly stoppingUntilMs = new Map<string, number>();

  constructor(private readonly parts: ProcessHealthParts) {
    this.standbys = parts.standbys;
  }

  status(): StandbyStatus {
    const processes = this.processes().map((process) => this.describe(process));
    const spareCount = processes.filter(({ canTakeOver }) => canTakeOver).length;
    // The stop of the active process will use up one standby.
    const isLeaving = this.processes().some((process) => process.isSelf && this.isAboutToStop(process));
    return {
      processes,
      toleratedProcessFailures: this.parts.isReady() ? Math.max(0, spareCount - Number(isLeaving)) : 0,
      takeoverSize: takeoverSizeOf(this.parts.reader.retained, this.standbys.roundTripMs),
    };
  }

  /** Omits the entry that a process has left behind, once it has been restarted. After a power loss, its session remains too. */
  processes(): KnownProcess[] {
    const all = this.standbys.processes();
    const hasSuccessor = ({ name, liveness }: KnownProcess): boolean =>
      all.some((other) => other.name === name && other.liveness !== liveness && isRunning(other));
    return all.filter((process) => process.liveness === 'live' || !hasSuccessor(process));
  }

  /** Why the process cannot be counted on, as the rest of a sentence after its name; null if it can. */
  problemOf(process: KnownProcess): string | null {
    const { state, liveness, build, isSelf } = process;
    const { clusterVersion } = this.parts.reader;
    if (this.standbys.cutOffBy !== null)
      return isSelf ? 'cannot reach the database' : 'cannot be checked without the database';
    if (isSelf && !this.parts.isReady()) return 'is not ready';
    if (state === 'stopping') return 'is stopping';
    if (liveness === 'absent' && process.heartbeat === null) return 'has no connection to the database';
    if (liveness !== 'live') return 'sends no heartbeat';
    if (typeof process.connectProblem === 'string') return `cannot open a connection: ${process.connectProblem}`;
    if (this.isAboutToStop(process)) return 'is about to stop';
    if ((build.supportedClusterVersion ?? build.maxClusterVersion) < clusterVersion)
      return `is too old for cluster version ${clusterVersion}`;
    if (!isSelf && this.parts.isStoreCorrupt()) return 'would load a corrupt store';
    return this.missingKeysOf(process)[0] ?? null;
  }

  isAboutToStop({ contact }: KnownProcess): boolean {
    return this.parts.clock.nowMs() < (this.stoppingUntilMs.get(contact.publicKey) ?? -Infinity);
  }

  expectStop({ contact }: KnownProcess, withinMs: number): void {
    const nowMs = this.parts.clock.nowMs();
    for (const [key, untilMs] of this.stoppingUntilMs) if (untilMs <= nowMs) this.stoppingUntilMs.delete(key);
    this.stoppingUntilMs.set(contact.publicKey, nowMs + withinMs);
  }

  /** Describes each key that a process would lack after a takeover, in either direction. */
  keyProblems(): string[] {
    const running = this.processes().filter(isRunning);
    return running.flatMap((process) => {
      const ofWriters = running.flatMap(({ build }) => whyKeyIsMissing(process.build.keys, build.keys?.[0]) ?? []);
      return [...this.missingKeysOf(process), ...ofWriters].map(
        (cause) => `${process.name} cannot decrypt the secrets of another process: it ${cause}`,
      );
    });
  }

  private missingKeysOf({ build }: KnownProcess): string[] {
    const own = this.standbys.processes().find(({ isSelf }) => isSelf)?.build.keys ?? [];
    const used = this.parts.keysInUse();
    return own.filter(({ id }) => used.has(id)).flatMap((key) => whyKeyIsMissing(build.keys, key) ?? []);
  }

  private describe(process: KnownProcess): ProcessStatus {
    const { name, state, liveness, build, contact, reachesActive, isSelf } = process;
    const problem = this.problemOf(process);
    return {
      name,
      // A process that was replaced while it was frozen still calls itself active.
      role: isSelf ? 'active' : 'standby',
      liveness,
      stopping: state === 'stopping' || this.isAboutToStop(process),
      canTakeOver: !isSelf && problem === null,
      problem,
      reachesActive: isSelf || reachesActive,
      addresses: contact.addresses,
      version: build.version,
      maxClusterVersion: build.maxClusterVersion,
      encryptionKeyIds: build.keys?.map(({ id }) => id) ?? [],
    };
  }
}
