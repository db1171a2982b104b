sources:
  - libs/raft/src/
tests:
  - libs/raft/
  - test/raft/paper/
  - test/raft/scenarios/scenarios
accepted:
  libs/raft/src/election/apply-backlog.ts:
    - equivalent: An empty range has no bytes, which is within any limit.
      mutants:
        - lastApplied < handedOutIndex → true
        - lastApplied < handedOutIndex → lastApplied <= handedOutIndex
  libs/raft/src/election/election.ts:
    - equivalent: Messages from the node itself never get here.
      mutants:
        - from > state.config.nodeId → from >= state.config.nodeId
    - equivalent: The loop has returned at the membership of the base, which is committed.
      mutants:
        - false → true (4)
    - equivalent: A node that wins with its own pre-vote has nobody to send the request to.
      mutants:
        - '{ leadershipTransfer: false } → {} (2)'
        - false → true (5)
  libs/raft/src/election/leadership-transfer.ts:
    - equivalent: A leader has a progress for every other member.
      mutants:
        - progress !== undefined → true
        - progress !== undefined → true (2)
        - progress === undefined → false
    - equivalent: What replaces the missing progress is not recently active either.
      mutants:
        - '[] → ["Stryker was here"]'
    - equivalent: A leader has its own id as `leaderId`, so the next condition is false too.
      mutants:
        - state.leader === null → true
    - equivalent: Only a voter's response in this step can have committed the membership, so that voter is active.
      mutants:
        - successor === null → false
    - speed: Only adds a last heartbeat to a peer that cannot use it.
      mutants:
        - progress.state === 'replicate' → true
  libs/raft/src/election/patience.ts:
    - equivalent: The extra time is then 0 as well.
      mutants:
        - transferringSinceMs >= heardAtMs → transferringSinceMs > heardAtMs
  libs/raft/src/election/peer-connection.ts:
    - equivalent: 'Only narrows a type: without a leader there is no progress either.'
      mutants:
        - state.leader === null → false
  libs/raft/src/election/quorum-check.ts:
    - speed: Only computes the deadline at each tick.
      mutants:
        - state.nowMs < leader.quorumCheckDueMs → false
    - equivalent: A leader has a progress for every other member.
      mutants:
        - progress === undefined → false
        - -Infinity → +Infinity
  libs/raft/src/election/roles.ts:
    - equivalent: An assertion that no input can violate.
      mutants:
        - newTerm > state.currentTerm → true
        - newTerm > state.currentTerm → newTerm >= state.currentTerm
        - state.votesGranted !== null → true
    - equivalent: The votes were dropped when the leader that is now forgotten became known.
      mutants:
        - leaderId !== null → true
  libs/raft/src/log/durability.ts:
    - equivalent: Both sides give the same value when they are equal.
      mutants:
        - lastIndex > this.durableIndex → lastIndex >= this.durableIndex
        - this.durableIndex > lastKept → this.durableIndex >= lastKept
        - persist.lastIndex > lastKept → persist.lastIndex >= lastKept
  libs/raft/src/log/raft-log.ts:
    - equivalent: A compacted slot is never read.
      mutants:
        - "{ type: 'noop', index: logIndex(0), term: term(0) } → {}"
    - equivalent: A cache entry without a range matches no request.
      mutants:
        - '[] → ["Stryker was here"] (4)'
        - '[] → ["Stryker was here"] (9)'
    - equivalent: The terms differ here.
      mutants:
        - candidate.lastLogTerm > this.lastTerm → candidate.lastLogTerm >= this.lastTerm
    - equivalent: Compacting to the base again drops nothing.
      mutants:
        - base.index <= this.base.index → base.index < this.base.index
    - speed: Only cuts the arrays one compaction earlier.
      mutants:
        - this.start * 2 > this.entries.length → this.start * 2 >= this.entries.length
    - equivalent: The search asks only for offsets that have an entry.
      mutants:
        - this.entries[offset]?.term → this.entries[offset].term
    - equivalent: Without the fast path, or with a bound beyond the end, the search finds the same index.
      mutants:
        - this.entries.length === this.start → false
        - this.entries.length - 1 → this.entries.length + 1 (2)
  libs/raft/src/membership/membership-change.ts:
    - speed: Only asks for one tick earlier.
      mutants:
        - state.nowMs + state.config.heartbeatIntervalMs → state.nowMs - state.config.heartbeatIntervalMs
    - equivalent: A leader has a progress for every other member.
      mutants:
        - progress === undefined → false
  libs/raft/src/membership/removal.ts:
    - equivalent: A pre-vote request is no transfer, so the next case gives true too.
      mutants:
        - "case 'preVoteRequest': return true; → case 'preVoteRequest':"
    - equivalent: The caller treats undefined as false.
      mutants:
        - 'default: return false; → default:'
  libs/raft/src/raft-node.ts:
    - equivalent: Both sides give the same value when they are equal.
      mutants:
        - nowMs > state.nowMs → nowMs >= state.nowMs
        - index > this.state.lastApplied → index >= this.state.lastApplied
  libs/raft/src/raft-state.ts:
    - equivalent: Both sides give the same value when they are equal.
      mutants:
        - joinedIndex > appliedIndex → joinedIndex >= appliedIndex
    - equivalent: It is set before a leader is known, and counts only then.
      mutants:
        - -Infinity → +Infinity
  libs/raft/src/reads.ts:
    - equivalent: A leader has a progress for every other member.
      mutants:
        - leader.progress.get(voter)?.confirmedRound → leader.progress.get(voter).confirmedRound
        - -1 → +1
    - equivalent: The leader's state is discarded with its reads.
      mutants:
        - '[] → ["Stryker was here"] (3)'
    - equivalent: Forwarded reads fail as soon as the leader is forgotten.
      mutants:
        - state.leaderId !== null → true
  libs/raft/src/replication/append-receiver.ts:
    - equivalent: Both sides give the same value when they are equal.
      mutants:
        - request.leaderCommit > state.heardCommitIndex → request.leaderCommit >= state.heardCommitIndex
        - lastApplied > log.baseIndex → lastApplied >= log.baseIndex
    - equivalent: A leader has its own id as `leaderId`, so the next condition is false too.
      mutants:
        - state.leader === null → true
    - equivalent: Only a follower knows another leader, and becoming its follower again changes nothing.
      mutants:
        - state.role !== 'follower' || state.leaderId === null → true
        - state.role !== 'follower' → false
        - state.role !== 'follower' → state.role === 'follower'
    - equivalent: The base is committed, so its term is the leader's.
      mutants:
        - entry.index <= log.baseIndex → entry.index < log.baseIndex
    - equivalent: An empty range has no bytes, which is within any limit.
      mutants:
        - handedOutIndex <= after → false
        - handedOutIndex <= after → handedOutIndex < after
    - equivalent: '`termAt` gives null beyond the end too.'
      mutants:
        - prevLogIndex > log.lastIndex → false
    - equivalent: There is a last entry if there is a first.
      mutants:
        - entries.at(-1)?.index → entries.at(-1).index
  libs/raft/src/replication/append-responses.ts:
    - equivalent: 'Only narrows a type: without a leader there is no progress either.'
      mutants:
        - leader === null → false
        - leader === null → false (2)
    - speed: Only saves a computation of the commit index.
      mutants:
        - hasAdvanced → true
    - equivalent: Below `conflictIndex`, both branches give the next entry.
      mutants:
        - lastPossible >= conflictIndex → true
  libs/raft/src/replication/append-sender.ts:
    - speed: Only saves a look at each peer's own deadline.
      mutants:
        - state.nowMs < leader.heartbeatDueMs → false
    - speed: Only repeats a commit notice.
      mutants:
        - index > progress.commitIndexSent → true
    - equivalent: Both sides give the same value when they are equal.
      mutants:
        - index > progress.commitIndexSent → index >= progress.commitIndexSent
        - lastIndex >= nextIndex → lastIndex > nextIndex
    - equivalent: An assertion that no input can violate.
      mutants:
        - term !== null → true
        - snapshot !== null → true
  libs/raft/src/replication/commit.ts:
    - equivalent: A leader has a progress for every other member.
      mutants:
        - leader.progress.get(voter)?.matchIndex → leader.progress.get(voter).matchIndex
    - speed: Only saves steps that each check for themselves whether the commit index has advanced.
      mutants:
        - replicatedIndex <= state.commitIndex → false
        - replicatedIndex <= state.commitIndex → replicatedIndex < state.commitIndex
        - false → true
    - equivalent: The loops below then find nothing new.
      mutants:
        - commitIndex <= state.commitIndex → commitIndex < state.commitIndex
        - log.membershipIndex <= before → false
        - log.membershipIndex <= before → log.membershipIndex < before
    - equivalent: An assertion that no input can violate.
      mutants:
        - commitIndex <= log.lastIndex → true
  libs/raft/src/replication/in-flight-window.ts:
    - equivalent: Removing no element changes nothing.
      mutants:
        - released > 0 → true
        - released > 0 → released >= 0
  libs/raft/src/replication/progress.ts:
    - equivalent: It is set again before it is first read.
      mutants:
        - true → false
        - -Infinity → +Infinity (2)
        - -Infinity → +Infinity (3)
        - false → true (3)
    - speed: Only saves a computation of the commit index.
      mutants:
        - matchIndex > this.matchIndex → matchIndex >= this.matchIndex
    - equivalent: Both sides give the same value when they are equal.
      mutants:
        - this.commitIndexSent > this.matchIndex → this.commitIndexSent >= this.matchIndex
  libs/raft/src/snapshots/compaction.ts:
    - speed: Only frees entries earlier that were kept for a peer which no longer needs them.
      mutants:
        - index <= (state.snapshot?.index ?? 0) → index < (state.snapshot?.index ?? 0)
    - equivalent: The log holds every index between its base and what was handed out.
      mutants:
        - term !== null → true
        - term === null → false
    - equivalent: Both sides give the same value when they are equal.
      mutants:
        - byCount > bySize → byCount >= bySize
        - matchIndex < index → matchIndex <= index
        - heldIndex >= index → heldIndex > index
    - equivalent: What is no progress holds no entry back.
      mutants:
        - '[] → ["Stryker was here"]'
        - '[] → ["Stryker was here"] (2)'
    - equivalent: Nothing at or below the base is compacted either way.
      mutants:
        - wantedIndex > log.baseIndex → true
        - wantedIndex > log.baseIndex → wantedIndex >= log.baseIndex
  libs/raft/src/snapshots/snapshot-sending.ts:
    - equivalent: Without a progress, no index is above `pendingIndex`.
      mutants:
        - progress !== undefined → true
    - equivalent: Both sides give the same value when they are equal.
      mutants:
        - snapshot.index > pendingIndex → snapshot.index >= pendingIndex
    - equivalent: 'Only narrows a type: without a leader there is no progress either.'
      mutants:
        - leader === null → false
