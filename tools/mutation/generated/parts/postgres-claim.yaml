sources:
  - libs/storage-postgres/src/identity/confirmed-state.ts
  - libs/storage-postgres/src/identity/store-claim.ts
  - libs/storage-postgres/src/standby/beat-reader.ts
tests:
  - libs/storage-postgres/src/identity/confirmed-state-loss
  - libs/storage-postgres/src/identity/store-claim
  - libs/storage-postgres/src/standby/beat-reader
  - libs/storage-postgres/src/standby/roster-store
accepted:
  libs/storage-postgres/src/identity/confirmed-state.ts:
    - equivalent: Only narrows the type. The statement always returns a row.
      mutants:
        - server === undefined → false
  libs/storage-postgres/src/identity/store-claim.ts:
    - equivalent: Only narrows the type. The statement always returns a row.
      mutants:
        - known?.found → known.found
        - known?.hasOldViews → known.hasOldViews
    - equivalent: A text has no name, so it matches no migration.
      mutants:
        - '[] → ["Stryker was here"]'
