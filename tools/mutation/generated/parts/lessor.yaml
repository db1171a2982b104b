sources:
  - libs/node-service/src/leases/lessor/
tests:
  - libs/node-service/src/leases/lessor/
accepted:
  libs/node-service/src/leases/lessor/due-queue.ts:
    - equivalent: Only the root has no parent, so each of the two checks implies the other.
      mutants:
        - 'position > 0 → position >= 0'
        - 'parent === undefined → false'
    - equivalent: Only reorders items that are due at the same time, for which the queue promises no order.
      mutants:
        - 'parent.dueMs <= dueMs → parent.dueMs < dueMs'
        - 'right.dueMs < left.dueMs → right.dueMs <= left.dueMs'
        - 'smaller.dueMs >= item.dueMs → smaller.dueMs > item.dueMs'
    - equivalent: A heap with a first item has a last one, and a node with a right child has a left one.
      mutants:
        - 'last !== undefined → true'
        - 'left !== undefined → true'
  libs/node-service/src/leases/lessor/lease-client.ts:
    - equivalent: The first window has ended at time 0, so the first renewal replaces it.
      mutants:
        - 'false → true'
    - equivalent: The difference is then NaN, which also gives null.
      mutants:
        - 'untilMs === undefined → false'
    - speed: Only schedules the same send again.
      mutants:
        - 'sendAtMs >= this.sendAtMs → sendAtMs > this.sendAtMs'
    - speed: Only spares a deferred call that has nothing to do.
      mutants:
        - probes.length > 0 → true
        - probes.length > 0 → probes.length >= 0
  libs/node-service/src/leases/lessor/lessor.ts:
    - speed: Only skips an empty loop.
      mutants:
        - 'changes.length === 0 → false'
        - 'run.overdue.length === 0 → false'
    - speed: Only stops filling a run that nothing reads any more.
      mutants:
        - 'this.run !== run → false (2)'
    - equivalent: The set becomes null only after this loop.
      mutants:
        - 'run.endedMeanwhile?.has → run.endedMeanwhile.has'
    - equivalent: A new lease is not counted yet, so the next case counts it in the same way.
      mutants:
        - "case 'granted': this.count(run, { ...change, remainingMs: change.ttlMs… → case 'granted':"
    - speed: Only adds an entry to the queue, and `look` skips those that are outdated.
      mutants:
        - 'nextDueMs(lease) < lease.dueMs → true'
        - 'nextDueMs(lease) < lease.dueMs → nextDueMs(lease) <= lease.dueMs'
        - 'run.leases.get(lease.leaseId) === lease → true'
    - equivalent: The last case only returns.
      mutants:
        - "case 'renewed': // Another checkpoint may be in flight behind it: see … → case 'renewed':"
    - speed: Only saves a timer, whose callback makes the same check.
      mutants:
        - 'lease.awaitsRenewalUntilMs === 0 → false'
        - 'this.run === run → true (3)'
    - equivalent: '`stop` cancels the timer, so it fires only during a run.'
      mutants:
        - 'run === null → false (2)'
    - speed: '`arm` reads only the current run, which sets its own timer in any case.'
      mutants:
        - 'this.run === run → true (4)'
    - speed: The former run's timer only makes the new run look early.
      mutants:
        - this.stop(); → ;
    - speed: The timer would only resolve a promise that is settled.
      mutants:
        - timer.cancel(); → ;
