sources:
  - apps/sdk/src/cron/record-changes.ts
  - apps/sdk/src/cron/run-record.ts
tests:
  - apps/sdk/src/cron/record-writes
  - apps/sdk/src/cron/run-record
accepted:
  apps/sdk/src/cron/record-changes.ts:
    - equivalent: Both values are falsy.
      mutants:
        - () => false → () => undefined
    - equivalent: It matters only for a run without an outcome, and this one has ended.
      mutants:
        - false → true (3)
  apps/sdk/src/cron/run-record.ts:
    - equivalent: JSON leaves out an undefined field.
      mutants:
        - job.timeoutMs !== undefined → true
    - equivalent: Only narrows the type. Only an unfinished run has interruptions, and it is the one in its slot.
      mutants:
        - unfinished !== null → true
        - change !== null → true
