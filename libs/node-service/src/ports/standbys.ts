import type { ListedProcess, ReplicaStatus } from '@latchkey/replica';

/** `silent`: its heartbeat has stopped, as when it is frozen or cut off. `absent`: it has no session with the database, or is pooled and silent. */
export type Liveness = 'live' | 'silent' | 'absent';

export type KnownProcess = ListedProcess & {
  readonly liveness: Liveness;
  readonly isSelf: boolean;
  /** This process has seen its heartbeat advance. */
  readonly wasSeenRunning?: boolean;
};

/** What a node knows about the processes that share its store. */
export interface Standbys {
  /** Why this process has lost the database, so that another may have replaced it; null while it has not. */
  readonly cutOffBy: string | null;
  /** Adds a listener for when `cutOffBy` is set, and returns a function that removes it. */
  readonly onCutOff?: (listener: (reason: string) => void) => () => void;
  /** Its heartbeats are slow, but arrive. */
  readonly isDatabaseSlow?: boolean;
  /** The duration of the quickest recent heartbeat; 0 until there have been a few. */
  readonly roundTripMs: number;
  /** All of them, this one included, at the last heartbeat. While the database is unreachable, no other counts as live. */
  processes(): readonly KnownProcess[];
  /** Reads the list again. Resolves with false if the database did not respond in time. */
  refresh(): Promise<boolean>;
  /** Has the standbys try a login, which an idle one seldom does. Resolves when all have, or after `patienceMs`. */
  checkLogins(patienceMs: number): Promise<void>;
}

/** A write that is overdue shows a hung store, unless every statement is slow. Then only its time-out does. */
export function isStoreStalled({ isDiskStalled }: ReplicaStatus, standbys: Standbys | null | undefined): boolean {
  return isDiskStalled && standbys?.isDatabaseSlow !== true;
}

/** Includes a frozen process, which may wake. */
export const isRunning = ({ state, liveness }: KnownProcess): boolean => state !== 'stopping' && liveness !== 'absent';

/** For decisions that cannot be undone: a process without a connection to the database may only be reconnecting. */
export const mayReturn = ({ state }: KnownProcess): boolean => state !== 'stopping';
