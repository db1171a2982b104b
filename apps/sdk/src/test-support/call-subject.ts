import type { TestCluster } from '@latchkey/testing';
import type { Latchkey } from '../index.js';
import type { AnySample, Samples } from './wrong-values.js';

// oxlint-disable-next-line typescript/no-explicit-any -- the result of a call with wrong arguments
export type Use = (result: any, client: Latchkey) => unknown;
export type Subject = {
  readonly open: (client: Latchkey, cluster: TestCluster, method: string) => Promise<object> | object;
  readonly samples: Readonly<Record<string, AnySample>>;
  /** What a program does with a method's result, where only that reaches the cluster. */
  readonly use?: Readonly<Record<string, Use>>;
  /** The clear errors of this subject that are no `InvalidArgumentError`. */
  readonly refusal?: RegExp;
};

export const subject = <Target extends object>(
  open: (client: Latchkey, cluster: TestCluster, method: string) => Promise<Target> | Target,
  samples: Samples<Target>,
  use: Readonly<Record<string, Use>> = {},
): Subject => ({ open, samples, use });
