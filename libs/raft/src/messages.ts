import type { LogIndex, ReadId, Term } from './ids.js';
import type { LogEntry } from './log/log-entry.js';

/**
 * Messages between nodes. Each RPC of the paper is a request and a separate response: RequestVote is `voteRequest`,
 * AppendEntries is `appendRequest`. The driver transfers snapshots itself, so InstallSnapshot is not here.
 *
 * The sender is taken from the authenticated connection, never from the message. The network may drop, repeat, delay
 * and reorder any message.
 */
export type RaftMessage =
  /**
   * Asks whether the receiver would vote for the sender in `term`, which is the sender's term plus one. The receiver
   * does not adopt that term (Raft thesis §9.6).
   */
  | {
      readonly type: 'preVoteRequest';
      readonly term: Term;
      readonly lastLogIndex: LogIndex;
      readonly lastLogTerm: Term;
    }
  /** `requestTerm` names the request; `term` is the responder's current term. */
  | { readonly type: 'preVoteResponse'; readonly term: Term; readonly requestTerm: Term; readonly voteGranted: boolean }
  /** With `leadershipTransfer`, a node handles the request even if it has a live leader (Raft thesis §3.10, §4.2.3). */
  | {
      readonly type: 'voteRequest';
      readonly term: Term;
      readonly lastLogIndex: LogIndex;
      readonly lastLogTerm: Term;
      readonly leadershipTransfer: boolean;
    }
  | { readonly type: 'voteResponse'; readonly term: Term; readonly voteGranted: boolean }
  /**
   * Entries, or a heartbeat if `entries` is empty. The response echoes `confirmRound`, which proves to the leader that
   * it still led after a read began (see `reads.ts`).
   */
  | {
      readonly type: 'appendRequest';
      readonly term: Term;
      readonly prevLogIndex: LogIndex;
      readonly prevLogTerm: Term;
      readonly leaderCommit: LogIndex;
      readonly confirmRound: number;
      readonly entries: readonly LogEntry[];
    }
  /**
   * Not in the paper. Carries only the commit index, to a peer that wants it at once and has no entries in flight. It
   * has no response: if it is lost, the next append or heartbeat carries the index. The peer ignores the index unless
   * its log matches at `prevLogIndex`, and commits no further than that entry.
   */
  | {
      readonly type: 'commitNotice';
      readonly term: Term;
      readonly prevLogIndex: LogIndex;
      readonly prevLogTerm: Term;
      readonly leaderCommit: LogIndex;
    }
  /**
   * `matchIndex` is the last index that this request showed to match the leader's log and that is durable on the
   * responder. It is lower while the responder has too much to apply.
   */
  | {
      readonly type: 'appendAccepted';
      readonly term: Term;
      readonly matchIndex: LogIndex;
      readonly confirmRound: number;
      /**
       * Asks the leader for a `commitNotice` after each commit, because a caller on the responder is waiting for one.
       * If false, the responder learns the commit index from the next append or heartbeat.
       */
      readonly wantsCommitNotice: boolean;
    }
  /**
   * The entry at `prevLogIndex` is missing or differs. `conflictTerm` is the responder's term there (0 when its log is
   * shorter) and `conflictIndex` the first index the responder holds of that term (or its last index + 1 when shorter),
   * so that the leader skips a whole term per round trip (Raft §5.3, last paragraphs).
   */
  | {
      readonly type: 'appendRejected';
      readonly term: Term;
      readonly prevLogIndex: LogIndex;
      readonly conflictTerm: Term;
      readonly conflictIndex: LogIndex;
      readonly lastLogIndex: LogIndex;
      readonly confirmRound: number;
    }
  /** Leadership transfer: the receiver starts an election without waiting for its timer (Raft thesis §3.10). */
  | { readonly type: 'timeoutNow'; readonly term: Term }
  /** Not in the paper. The leader's committed membership, at `membershipIndex`, does not contain the receiver. */
  | { readonly type: 'removedNotice'; readonly term: Term; readonly membershipIndex: LogIndex }
  /** A follower asks the leader for a read index on behalf of its own readers. */
  | { readonly type: 'readIndexRequest'; readonly term: Term; readonly readId: ReadId }
  | { readonly type: 'readIndexResponse'; readonly term: Term; readonly readId: ReadId; readonly readIndex: LogIndex }
  /**
   * The receiver of the request is not the leader, lost leadership or has too many reads pending. Retry with a new id.
   */
  | { readonly type: 'readIndexRefused'; readonly term: Term; readonly readId: ReadId };
