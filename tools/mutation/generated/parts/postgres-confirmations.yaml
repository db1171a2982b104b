sources:
  - libs/storage-postgres/src/identity/pending-confirmations.ts
  - libs/storage-postgres/src/identity/spare-confirmation.ts
  - libs/storage-postgres/src/preview/postgres-preview.ts
tests:
  - libs/storage-postgres/src/identity/pending-confirmations
  - libs/storage-postgres/src/identity/spare-confirmation
  - libs/storage-postgres/src/preview/
accepted:
  libs/storage-postgres/src/identity/pending-confirmations.ts:
    - speed: A shortcut. Without callers there is nobody to serve, and no spare or timer to end.
      mutants:
        - this.areWaiting → true
