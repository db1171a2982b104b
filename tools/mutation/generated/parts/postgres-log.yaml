sources:
  - libs/storage-postgres/src/postgres-log-store.ts
tests:
  - libs/storage-postgres/src/postgres-log-store-checks
  - libs/storage-postgres/src/postgres-log-store-turns
accepted:
  libs/storage-postgres/src/postgres-log-store.ts:
    - equivalent: Only narrows the type. The reads before it have checked the epoch in the same snapshot.
      mutants:
        - place === null → false
    - speed: It first waits for a write that has failed already.
      mutants:
        - this.owned !== null → true (2)
