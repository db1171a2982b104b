import type { Ability, Cluster, Client, SystemName } from '../peers/system.js';
import type { KeySpace } from './bench-data.js';
import type { ComparisonSettings } from './comparison-settings.js';
import type { Sample } from './quantity.js';

/** The workloads of a stage share one cluster per system. */
export const STAGES = ['everyday', 'load', 'loss', 'replicas', 'rest', 'sessions', 'large'] as const;
export type Stage = (typeof STAGES)[number];

/** Shorter turns of load differ by a factor of two. */
export const LOAD_TURN_MS = 3_000;

export const LATCHKEY_SYSTEMS: readonly SystemName[] = ['latchkey', 'embedded', 'one-postgres'];
/** The systems that sync a write before they acknowledge it, on a majority if they replicate. */
export const DURABLE_SYSTEMS: readonly SystemName[] = [...LATCHKEY_SYSTEMS, 'lease-table', 'etcd', 'zookeeper'];

export type WorkloadContext = {
  readonly cluster: Cluster;
  /** Shared by the workloads of the stage, and connected to the leader. */
  readonly client: Client;
  readonly keys: KeySpace;
  readonly settings: ComparisonSettings;
};

/** A workload that is set up on one system. It sends no load between its turns. */
export type Trial = {
  /**
   * @param startAtMs when the first call is due, in epoch milliseconds; only for a workload with `callIntervalMs`
   * @throws if the system returns a wrong result
   */
  turn(durationMs: number, startAtMs?: number): Promise<readonly Sample[]>;
  close?(): Promise<unknown>;
};

/** Written once, against any system. */
export interface Workload {
  /** For `--only`; several workloads may share it. */
  readonly name: string;
  /** Unique. */
  readonly title: string;
  readonly stage: Stage;
  readonly needs: readonly Ability[];
  /** The systems that run it without `--all`. Absent: all that can. */
  readonly systems?: readonly SystemName[];
  /** Runs only with `--all` or if named by `--only`. */
  readonly isOptional?: boolean;
  /** Length of a warm-up window, for a workload that reports `perSecond`. Absent: no warm-up. */
  readonly warmUpWindowMs?: number;
  /** Length of a turn. Absent: the turn takes as long as its work. */
  readonly turnMs?: number;
  /** For a light load at a fixed rate. The systems then take their turns together, staggered within this interval. */
  readonly callIntervalMs?: number;
  /** For a workload whose turns are long and vary little. */
  readonly maxRounds?: number;
  /** Warms the cluster up for later workloads, and has no rounds. */
  readonly isWarmUpOnly?: boolean;
  start(context: WorkloadContext): Promise<Trial>;
}
