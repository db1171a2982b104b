import { logIndex, term, type Effect, type Input } from '@latchkey/raft';
import { LEADER_WAIT_ELECTION_TIMEOUTS } from '../limits.js';
import { commandOf } from '../proposals/proposal-envelope.js';
import { ELECTION_TIMEOUT_MS } from './scripted-replica.js';

/** How long a proposal waits for a leader, or for certainty about the one it was sent to. */
export const FATE_WAIT_MS = LEADER_WAIT_ELECTION_TIMEOUTS * ELECTION_TIMEOUT_MS;

/** Gives every proposal a place in the log, from `firstIndex` on. */
export function appendAll(firstIndex: number) {
  let nextIndex = firstIndex;
  return (input: Input): readonly Effect[] => {
    if (input.type !== 'propose') return [];
    return input.proposals.map(({ proposalId }) => {
      nextIndex += 1;
      return { type: 'proposalAppended', proposalId, index: logIndex(nextIndex - 1), term: term(2) };
    });
  };
}

export const textOf = (envelope: Uint8Array): string => new TextDecoder().decode(commandOf(envelope));
