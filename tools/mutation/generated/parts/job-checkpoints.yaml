sources:
  - apps/sdk/src/jobs/checkpoint-writer.ts
  - apps/sdk/src/jobs/records.ts
tests:
  - apps/sdk/src/jobs/checkpoint-writer
accepted:
  apps/sdk/src/jobs/checkpoint-writer.ts:
    - equivalent: Only narrows the type. Each nested transaction has a response of its own kind.
      mutants:
        - response?.op === 'txn' → true
        - response?.op → response.op
  apps/sdk/src/jobs/records.ts:
    - equivalent: Reading the value of a missing record throws, and the catch returns null too.
      mutants:
        - record === null || record === undefined → false
        - record === null || record === undefined → record === null && record === undefined
        - record === null → false
        - record === undefined → false
