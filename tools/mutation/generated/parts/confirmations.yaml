sources:
  - libs/node-service/src/leases/early-renewals/early-renewals.ts
  - libs/node-service/src/requests/read-requests.ts
  - libs/replica/src/apply/applied-waiters.ts
  - libs/replica/src/driver/run-reports.ts
  - libs/replica/src/persistence/claim-checks.ts
  - libs/replica/src/requests/read-rounds.ts
tests:
  - libs/node-service/src/requests/read-
  - libs/node-service/src/leases/early-renewals/
  - libs/replica/src/apply/applied-waiters
  - libs/replica/src/driver/run-reports
  - libs/replica/src/persistence/claim-checks
  - libs/replica/src/requests/read-rounds
accepted:
  libs/replica/src/apply/applied-waiters.ts:
    - equivalent: The loop's other condition ends it at the first place too, since no index is below 0.
      mutants:
        - position > 0 → true
        - position > 0 → position >= 0
        - this.waiting[position - 1]?.index → this.waiting[position - 1].index
    - equivalent: A splice at the end is a push, and one of no items changes nothing.
      mutants:
        - position === this.waiting.length → false
        - served > 0 → true
        - served > 0 → served >= 0
    - speed: Without the lower bound, each call goes through all waiters.
      mutants:
        - nowMs < this.deadlineBoundMs → false
  libs/replica/src/requests/read-rounds.ts:
    - speed: Without the lower bound, each call goes through all waiters.
      mutants:
        - nowMs < this.deadlineBoundMs → false
    - equivalent: Only narrows the type. It was checked just before.
      mutants:
        - this.inFlight.splice(at, 1)[0]?.waiters → this.inFlight.splice(at, 1)[0].waiters
  libs/replica/src/driver/run-reports.ts:
    - equivalent: The type checker shows that no other report exists.
      mutants:
        - 'default: return assertNever(report); → default:'
  libs/replica/src/persistence/claim-checks.ts:
    - equivalent: Only narrows the type. It was checked just before.
      mutants:
        - logStore.confirmClaim?.() → logStore.confirmClaim()
  libs/node-service/src/leases/early-renewals/early-renewals.ts:
    - equivalent: Only narrows the type. Without a run, the time beside it is null too.
      mutants:
        - run === null → false (2)
        - run === null → false (3)
    - equivalent: The caller looks at the result only while the run lasts.
      mutants:
        - false → true
    - speed: The weight of a step, which decides only when the scheduler pauses.
      mutants:
        - data.length / BYTES_PER_WORK → data.length * BYTES_PER_WORK
