sources:
  - apps/server/src/copies/append-jump.ts
  - apps/server/src/copies/first-revision.ts
  - apps/server/src/copies/renew-store.ts
  - apps/server/src/copies/store-repairs.ts
  - libs/state-machine/src/checkpoint/raise-revisions.ts
  - libs/state-machine/src/mvcc/clock-revision.ts
tests:
  - apps/server/src/copies/
  - libs/state-machine/src/checkpoint/raise-revisions
  - test/simulator/copies/store-repairs
accepted:
  apps/server/src/copies/first-revision.ts:
    - equivalent: Only narrows the type. Nothing else is thrown.
      mutants:
        - '!(error instanceof UnusableClock) → false'
  apps/server/src/copies/renew-store.ts:
    - equivalent: Only narrows the type. Every state has the row of its metadata.
      mutants:
        - meta !== undefined → true
    - equivalent: Only a store whose log has not begun gets here, and its state has no other row.
      mutants:
        - row.key[0] === replacement.key[0] → true
  libs/state-machine/src/checkpoint/raise-revisions.ts:
    - equivalent: The clock gives multiples of 500, which the step is not.
      mutants:
        - byClock > RESTORE_REVISION_STEP → byClock >= RESTORE_REVISION_STEP
