sources:
  - libs/state-machine/src/sessions/
  - libs/state-machine/src/leases/
  - libs/state-machine/src/apply/exactly-once
tests:
  - libs/state-machine/src/sessions/cache-limits
  - libs/state-machine/src/sessions/idempotency-keys
  - libs/state-machine/src/sessions/lease
  - libs/state-machine/src/sessions/session
  - libs/state-machine/src/leases/
  - libs/state-machine/src/apply/entry-work
  - libs/state-machine/src/apply/exactly-once
  - libs/state-machine/src/auth/auth.test
  - libs/state-machine/src/instances/
  - libs/state-machine/src/locks/commands
  - libs/state-machine/src/locks/queue-reader
accepted:
  libs/state-machine/src/apply/exactly-once.ts:
    - speed: It spares a lookup. The sequence 0 counts as acknowledged.
      mutants:
        - follows !== 0 → true
    - speed: Only avoids a generator or a loop for an entry that needs none.
      mutants:
        - 'context.pace !== UNPACED → true'
        - 'commands.length === 1 → false'
    - equivalent: The cases above cover every origin that the decoder returns.
      mutants:
        - 'default: return assertNever(origin); → default:'
  libs/state-machine/src/leases/commands.ts:
    - speed: The estimate only decides whether the entry is applied in steps.
      mutants:
        - 'readerCount === 0 → true'
        - 'readerCount === 0 → false'
        - 'readerCount === 0 → readerCount !== 0'
        - 'readerCount + rollouts.partCount → readerCount - rollouts.partCount'
        - '1 + leases.keyCount(leaseId) + sessions.outcomeCount(leaseId) + fleetW… → 1 + leases.keyCount(leaseId) + sessions.outcomeCount(leaseId) - fleetW…'
  libs/state-machine/src/leases/lease-changes.ts:
    - equivalent: The TTL is null only for a lease that is not live, which the other check finds too.
      mutants:
        - 'ttlMs === null → false'
        - 'ttlMs === null → false (2)'
    - speed: Only changes how often a large entry pauses.
      mutants:
        - 'context.pace.isDue() → true'
        - 'context.pace.isDue() → false'
        - 'pace.isDue() → true'
        - 'pace.isDue() → false'
        - 'pace.isDue() → true (2)'
        - 'pace.isDue() → false (2)'
  libs/state-machine/src/sessions/idempotency-keys.ts:
    - equivalent: A key enters and leaves the list and the map together.
      mutants:
        - 'command !== undefined → true'
  libs/state-machine/src/sessions/leases.ts:
    - speed: Only saves a copy of the keys.
      mutants:
        - 'this.#frozen?.keys.has(keys) === true → true'
    - equivalent: No two keys of a set are equal.
      mutants:
        - 'left < right → left <= right'
  libs/state-machine/src/sessions/outcome-bytes.ts:
    - equivalent: The next case counts a holder in the same way.
      mutants:
        - "case 'held': return bytesOf(outcome.holder.record); → case 'held':"
  libs/state-machine/src/sessions/sessions.ts:
    - equivalent: A session with pending outcomes is in the set already.
      mutants:
        - 'session.pending.size === 0 → true'
    - speed: Empty sessions sort last, and the loop ends before it reaches them.
      mutants:
        - '[...this.#sessions.values()].filter(({ bytesWithKeys }) => bytesWithKe… → [...this.#sessions.values()]'
        - 'bytesWithKeys > 0 → true'
        - 'bytesWithKeys > 0 → bytesWithKeys >= 0'
    - speed: Chooses the loop over all outcomes, which drops the same ones.
      mutants:
        - 'sequence - session.acknowledgedThrough → sequence + session.acknowledgedThrough'
        - 'step <= heldOutcomes(session) → false'
        - 'step <= heldOutcomes(session) → step < heldOutcomes(session)'
    - equivalent: A sequence number that is acknowledged already has no outcome to drop.
      mutants:
        - 'session.acknowledgedThrough + 1 → session.acknowledgedThrough - 1'
    - speed: Only lets a checkpoint skip a session without changes.
      mutants:
        - 'session.gone.length > 0 → true'
        - 'session.gone.length > 0 → session.gone.length >= 0'
    - speed: Only skips adding zero.
      mutants:
        - 'heldBytes === 0 → false'
    - equivalent: No two sessions have the same id.
      mutants:
        - 'left.leaseId < right.leaseId → left.leaseId <= right.leaseId'
    - speed: Only saves visits to live sessions that have no changes.
      mutants:
        - this.#touched.clear(); → ;
