sources:
  - libs/storage-postgres/src/log/log-reader.ts
tests:
  - libs/storage-postgres/src/log/log-reader-checks
accepted:
  libs/storage-postgres/src/log/log-reader.ts:
    - equivalent: A text has no first index, so it counts as no row.
      mutants:
        - '[] → ["Stryker was here"]'
    - equivalent: Only narrows the type. `nodeId` lets null through, and rows that have a first one have a last one.
      mutants:
        - votedFor === null → false
        - last?.lastIndex → last.lastIndex
    - speed: The buffer starts smaller, and grows.
      mutants:
        - 2 * maxBytes → 2 / maxBytes
    - speed: It saves the read of an empty page. The length includes the headers, so the server has not cut this page.
      mutants:
        - copied.length < FIRST_PAGE_BYTES → copied.length <= FIRST_PAGE_BYTES
