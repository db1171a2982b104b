import type { Steps } from '@latchkey/scheduler';
import type { KeyRange } from '@latchkey/state-machine';
import type { SharedMessage } from './shared-message.js';
import type { ErrorBody } from '@latchkey/contracts';

/** Where a watch's messages go: a client's connection, or a stream of server-sent events. */
export interface WatchSink {
  /** False while the client reads too slowly; `WatchHub.writable` is called when that has passed. */
  readonly isWritable: boolean;
  /** Set if the client has signs of life of its own, and so needs no progress that is no news. */
  readonly wantsOnlyNews?: boolean;
  /** Present if each large message takes memory of its own here until the client has read it. */
  readonly copiedBytes?: number | undefined;
  /** A revision that is larger ends the watch. Absent: no limit. */
  readonly maxMessageBytes?: number | undefined;
  /** Encodes a large message ahead of `deliver`. */
  prepare?(message: SharedMessage): Steps;
  /** Never blocks. After a message of type `ended` nothing more comes for this watch. */
  deliver(watch: Watch, message: SharedMessage): void;
}

export type Watch = {
  readonly id: number;
  readonly range: KeyRange;
  readonly withPrevious: boolean;
  readonly sink: WatchSink;
  /** Null while its caller may read the range. */
  readonly denial?: (() => ErrorBody | null) | undefined;
  readonly onRemoved?: (() => void) | undefined;
  /** Everything up to and including this revision has been delivered or is not wanted. */
  cursor: number;
  /** Since when the watch has been behind; null if it is live. */
  behindSinceMs: number | null;
  lastMessageAtMs: number;
  /** The revision after which its client would resume. */
  toldRevision: number;
  isOver: boolean;
};
