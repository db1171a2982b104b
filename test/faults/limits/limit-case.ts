import type { ProcessCluster } from '../cluster/process-cluster.js';
import type { Caller } from './caller.js';

export const SIZES = ['tenfold', 'limit'] as const;
export type SizeName = (typeof SIZES)[number];

/** A new cluster of three nodes, and a caller that is connected to its leader. */
export type Stage = { readonly cluster: ProcessCluster; readonly caller: Caller };

/** One large request, or a burst of them. */
export type LimitCase = {
  readonly name: string;
  /** The wire operations, routes (`PUT /v1/kv/{}`) and Socket.IO events that the measured part uses; the run checks this. */
  readonly drives: readonly string[];
  /** What a size counts, such as `keys`. */
  readonly unit: string;
  /** Ten times the usual size, and the documented limit. A request that has no size omits `tenfold`. */
  readonly sizes: { readonly tenfold?: number; readonly limit: number };
  readonly settings?: Readonly<Record<string, string>>;
  /** The client port takes TLS as well as plaintext. */
  readonly hasTls?: boolean;
  /** Not measured. Returns the measured part, which throws if it gets an unexpected response. */
  readonly prepare: (stage: Stage, size: number) => Promise<() => Promise<unknown>> | (() => Promise<unknown>);
};

export const times = <Item>(count: number, itemOf: (index: number) => Item): Item[] =>
  Array.from({ length: count }, (_, index) => itemOf(index));

/** An object with the fields `f0`, `f1` and so on. */
export const fields = (count: number, value: unknown): object =>
  Object.fromEntries(times(count, (index) => [`f${index}`, value]));
