// What the leader and the other nodes tell each other about the writes that they are checking.
import type { NodeId } from '@latchkey/raft';
import type { Layers } from './intended-writes.js';

/** Values are in base64. */
type Sent = readonly (readonly [prefix: string, values: readonly (readonly [string, string | null])[]])[];

export type Placed = {
  readonly id: string;
  readonly owner: NodeId;
  readonly ticket: number;
  readonly layers: Sent;
  /** Only for its owner: the open writes before it. */
  readonly earlierIds: readonly string[];
};

/** Each string is an id. */
export type WriteNotice = {
  readonly writeTerm?: number;
  /** Numbers the leader's notices to all nodes, so that a node sees when it has missed one. */
  readonly writeSerial?: number;
  readonly writeOffered?: { readonly id: string; readonly layers: Sent };
  readonly writePlaced?: Placed;
  readonly writeAccepted?: string;
  readonly writeEnded?: string;
  /** Is the write still open? */
  readonly writeAsked?: string;
  /** It is not, and the sender does not know whether it was stored. */
  readonly writeLost?: string;
};

export const encoded = (layers: Layers): Sent =>
  Array.from(layers, ([prefix, values]) => [
    prefix,
    Array.from(values, ([name, value]) => [name, value && Buffer.from(value).toString('base64')]),
  ]);

export const decoded = (layers: Sent): Layers =>
  new Map(
    layers.map(([prefix, values]) => [
      prefix,
      new Map(values.map(([name, text]) => [name, text === null ? null : Buffer.from(text, 'base64')])),
    ]),
  );
