sources:
  - libs/state-machine/src/apply/transaction.ts
  - libs/state-machine/src/mvcc/version-store.ts
tests:
  - libs/state-machine/src/apply/read-budget
  - libs/state-machine/src/apply/transaction.test
  - libs/state-machine/src/apply/write-guards
  - libs/state-machine/src/cluster/quota
  - libs/state-machine/src/mvcc/version-store
accepted:
  libs/state-machine/src/apply/transaction.ts:
    - equivalent: The type checker shows that no other step exists.
      mutants:
        - 'default: return assertNever(step); → default:'
        - 'default: return assertNever(step); → default: (2)'
    - equivalent: The quota's check skips whatever is neither a put nor a delete.
      mutants:
        - step.type === 'range' → false
        - '[] → ["Stryker was here"]'
    - speed: It pauses at each operation, or only within one. An entry shows nothing until its end in either case.
      mutants:
        - context.pace.isDue() → true
        - context.pace.isDue() → false
  libs/state-machine/src/mvcc/version-store.ts:
    - equivalent: Only narrows the type. A tombstone always follows a record.
      mutants:
        - isRecord(version) → true
    - equivalent: Only narrows the type. A record that was current at the freeze is not evicted until the thaw.
      mutants:
        - record !== null && isRecord(record) → true
