sources:
  - libs/storage-postgres/src/standby/postgres-roster.ts
tests:
  - libs/storage-postgres/src/standby/roster-steps
accepted:
  libs/storage-postgres/src/standby/postgres-roster.ts:
    - equivalent: Postgres ignores a second BEGIN.
      mutants:
        - true → false (2)
    - equivalent: Only narrows the type. Only a session can be queued.
      mutants:
        - session?.join → session.join
    - speed: It takes more round trips to find the same tables.
      mutants:
        - true → false (5)
        - '!isPrepared → true'
    - speed: It repeats the checks that have failed, and the claim fails in either case.
      mutants:
        - '!(error instanceof DatabaseError && error.code === IN_FAILED_TRANSACTI… → false'
        - error instanceof DatabaseError && error.code === IN_FAILED_TRANSACTION → true
        - error instanceof DatabaseError && error.code === IN_FAILED_TRANSACTION → error instanceof DatabaseError || error.code === IN_FAILED_TRANSACTION
        - error.code === IN_FAILED_TRANSACTION → true
