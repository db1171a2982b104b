import type { LabCluster } from './lab-cluster.js';

/** One test of the lab. */
export type LabStory = {
  /** Its part and number (such as B1) and its name in the lab, then what it shows. */
  readonly name: string;
  readonly servers: number;
  /** Unreliable: the story begins in a network that delays and loses. */
  readonly isUnreliable?: boolean;
  readonly makesSnapshots?: boolean;
  readonly tell: (cluster: LabCluster, measured: Measured) => Promise<void>;
};

/** Puts a figure that has a budget beside the test's result. */
export type Measured = (what: string) => void;
