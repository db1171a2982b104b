sources:
  - libs/replica/src/persistence/outbox.ts
  - libs/replica/src/persistence/persist-pipeline.ts
tests:
  - libs/replica/src/persistence/outbox
  - libs/replica/src/persistence/persist-pipeline
accepted:
  libs/replica/src/persistence/outbox.ts:
    - equivalent: Only narrows the type. Null compares as 0, so such a message leaves at once and never waits.
      mutants:
        - effect.afterPersist === null → false
        - next.afterPersist !== null → true
    - equivalent: A closed outbox has nothing waiting, and takes nothing more.
      mutants:
        - this.closed → false (2)
  libs/replica/src/persistence/persist-pipeline.ts:
    - equivalent: A closed pipeline starts nothing, and a barrier counts no bytes.
      mutants:
        - '!this.closed → true'
    - equivalent: At equality, the assignments change nothing.
      mutants:
        - truncateFrom < batch.truncateFrom → truncateFrom <= batch.truncateFrom
        - surviving >= batch.entries.length → surviving > batch.entries.length
