sources:
  - libs/state-machine/src/locks/
tests:
  - libs/state-machine/src/locks/
  - libs/state-machine/src/leases/
  - libs/state-machine/src/state-machine.
  - libs/state-machine/src/apply/entry-work
  - libs/state-machine/src/cluster/quota
  - libs/state-machine/src/instances/
accepted:
  libs/state-machine/src/locks/deadlock.ts:
    - speed: Nothing waits for a request without a call chain, so the search would find no cycle.
      mutants:
        - 'command.chain.length === 0 → false'
    - speed: '`#addQueue` makes the same check before it adds anything.'
      mutants:
        - '!this.#isExhausted → true'
    - equivalent: An unserved waiter stands in each of its queues, so a front is missing exactly when the model is.
      mutants:
        - 'model === undefined || front === undefined → model === undefined && front === undefined'
        - 'model === undefined → false'
        - 'front === undefined → false'
  libs/state-machine/src/locks/entry-rows.ts:
    - equivalent: The names of one request differ.
      mutants:
        - 'left.id.name < right.id.name → left.id.name <= right.id.name'
    - speed: Only frees the requests of one restore earlier.
      mutants:
        - this.#requests.clear(); → ;
  libs/state-machine/src/locks/frozen-queues.ts:
    - speed: Only saves the copy of a newer entry, which no lookup returns.
      mutants:
        - 'entry.record.createRevision > this.revision → false (2)'
    - speed: Only stores a queue with one entry in less memory.
      mutants:
        - 'queue.size === 1 → false'
    - equivalent: A queue that is stored as its only entry has no other old entry that could leave.
      mutants:
        - "'left' in changed → true"
  libs/state-machine/src/locks/hold.ts:
    - equivalent: Readers treat an undefined TTL like a missing one.
      mutants:
        - 'ttlMs === undefined → false'
    - equivalent: The extra byte is past the end, or the value overwrites it.
      mutants:
        - 'index < key.length → index <= key.length'
    - speed: Only saves the copy of a short value.
      mutants:
        - 'content.length <= SMALL_VALUE_BYTES → false'
        - 'content.length <= SMALL_VALUE_BYTES → content.length < SMALL_VALUE_BYTES'
  libs/state-machine/src/locks/lock-delay.ts:
    - speed: Only changes how often a large entry pauses.
      mutants:
        - 'context.pace.isDue() → true'
        - 'context.pace.isDue() → false'
    - equivalent: Without an entry, the request is null too.
      mutants:
        - 'entry === null → false'
  libs/state-machine/src/locks/lock-enter.ts:
    - speed: Only saves sorting one name.
      mutants:
        - 'names.length > 1 → true'
        - 'names.length > 1 → names.length >= 1'
    - equivalent: Both comparisons are false for undefined.
      mutants:
        - 'ttlMs !== undefined → true (2)'
    - equivalent: An entry whose key names a caller always has a request.
      mutants:
        - 'entry.request !== null → true'
        - 'entry.request?.entries → entry.request.entries'
        - 'request?.lockCount → request.lockCount'
  libs/state-machine/src/locks/lock-history.ts:
    - equivalent: No hold exceeds a limit by itself, so dropping never reaches the newest one.
      mutants:
        - 'first !== undefined → true'
        - 'this.#oldest !== null → true'
        - 'link.newer !== null → true'
    - equivalent: The filter removes an element that has no number.
      mutants:
        - '[] → ["Stryker was here"] (4)'
    - equivalent: Both callers name a lock that has a hold.
      mutants:
        - '[] → ["Stryker was here"] (6)'
        - 'link === undefined → false'
  libs/state-machine/src/locks/nested-waits.ts:
    - equivalent: A request is added with its first entry, and its list of entries never shrinks.
      mutants:
        - 'entries[0]?.record → entries[0].record'
  libs/state-machine/src/locks/queue-changes.ts:
    - speed: Only saves a lookup in an empty queue.
      mutants:
        - 'holder !== null → true'
    - speed: Only saves parsing the key, which gives the same id.
      mutants:
        - '[{ space, name, leaseId }] → []'
    - equivalent: The key that was just put is always the tail of its queue.
      mutants:
        - 'queues.queue(command.space, command.name)?.tail → queues.queue(command.space, command.name).tail'
        - 'entered?.record.key === queuedKey → true'
        - 'entered?.record → entered.record'
    - speed: Only changes how often a large entry pauses.
      mutants:
        - 'context.pace.isDue() → true'
        - 'context.pace.isDue() → false'
  libs/state-machine/src/locks/queue-holders.ts:
    - equivalent: An exclusive lock has one permit, which its holder has, so the next line refuses too.
      mutants:
        - "next.mode === 'exclusive' → false"
  libs/state-machine/src/locks/queue-key.ts:
    - equivalent: The first element is skipped.
      mutants:
        - '[] → ["Stryker was here"]'
    - equivalent: Without a match, the id is all zeros, which is no lease id.
      mutants:
        - 'name !== undefined → true'
  libs/state-machine/src/locks/queue-reader.ts:
    - equivalent: A timed hold always has a request with at least one entry.
      mutants:
        - 'this.timedRequest(holdId)?.entries[0]?.record → this.timedRequest(holdId)?.entries[0].record'
        - 'entry.request === null → false'
    - speed: Only saves lookups that find the same entry.
      mutants:
        - 'holder === null || (holder.request === null && holder.id.leaseId === i… → false'
        - 'holder.request === null && holder.id.leaseId === id.leaseId → false'
        - "!id.leaseId.startsWith('0') → false"
    - equivalent: No two keys of a queue were created in one revision.
      mutants:
        - 'padded.record.createRevision < unpadded.record.createRevision → padded.record.createRevision <= unpadded.record.createRevision'
  libs/state-machine/src/locks/queue.ts:
    - equivalent: An entry without a request is always attached to its own lease, so this is not evaluated.
      mutants:
        - 'request?.terms → request.terms'
    - equivalent: An empty queue has no waiter to admit, and no request finds it.
      mutants:
        - 'this.#head?.isAdmitted → this.#head.isAdmitted'
  libs/state-machine/src/locks/queues.ts:
    - equivalent: Ending a lease that does not exist does nothing.
      mutants:
        - '[] → ["Stryker was here"] (3)'
    - speed: Only saves a check for ended holds that finds none.
      mutants:
        - 'this.#timedHolds.size > 0 → true'
        - 'this.#timedHolds.size > 0 → this.#timedHolds.size >= 0'
        - 'holdId !== null && entry.request !== null → true'
        - 'holdId !== null && entry.request !== null → holdId !== null || entry.request !== null'
        - 'holdId !== null → true'
    - speed: Without a leading zero both spellings are one key, and its second deletion does nothing.
      mutants:
        - "!id.leaseId.startsWith('0') → false"
    - equivalent: An event has a lease id only if it is a put with a record.
      mutants:
        - "event.type === 'put' → true"
        - 'record !== null → true'
        - 'record !== null → true (2)'
    - speed: Only saves a lookup of a key that cannot be in a queue.
      mutants:
        - 'leaseId === null && previousLeaseId === null → false'
    - equivalent: An event without a record is a deletion, which has a previous record.
      mutants:
        - 'event.previous?.key → event.previous.key'
    - speed: Only skips an empty loop.
      mutants:
        - 'this.#touched.length === 0 → false'
        - 'this.#broken.size > 0 → true'
        - 'this.#broken.size > 0 → this.#broken.size >= 0'
    - speed: Only changes how often a large entry or a restore pauses.
      mutants:
        - 'work += 1 → work -= 1'
        - 'work + grants.length > maxWork → false'
        - 'work + grants.length → work - grants.length'
        - 'inStep < WORK_PER_STEP → inStep <= WORK_PER_STEP'
    - equivalent: A queue that is in use has a head and a tail.
      mutants:
        - 'queue.head?.id → queue.head.id'
        - 'this.#queues[id.space].get(id.name)?.tail?.record → this.#queues[id.space].get(id.name)?.tail.record'
    - equivalent: Only an entry with a request has a timed hold.
      mutants:
        - 'entry.request !== null → true (2)'
    - speed: A request for one lock that has lost its key has no other key to delete.
      mutants:
        - 'request.lockCount > 1 → true'
        - 'request.lockCount > 1 → request.lockCount >= 1'
    - speed: Without it, the index copies each chunk once more than it needs to.
      mutants:
        - this.nameIndexes.locks.thaw(); → ;
        - this.nameIndexes.elections.thaw(); → ;
    - equivalent: Only a caller that stores no times leaves the argument out.
      mutants:
        - false → true
  libs/state-machine/src/locks/timed-holds.ts:
    - speed: Only avoids a generator for an empty loop.
      mutants:
        - 'context.state.queues.endedHolds.length === 0 → false'
    - speed: Only changes how often a large entry pauses.
      mutants:
        - 'context.pace.isDue() → true'
        - 'context.pace.isDue() → false'
  libs/state-machine/src/locks/lock-rows.ts:
    - equivalent: Both give `setUint32` the same 32 bits.
      mutants:
        - number >>> 0 → number >> 0
