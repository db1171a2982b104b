sources:
  - libs/storage-lmdb/src/segments/segment-log.ts
  - libs/storage-lmdb/src/segments/segment-writer.ts
tests:
  - libs/storage-lmdb/src/segments/power-loss
  - libs/storage-lmdb/src/segments/segment-log
accepted:
  libs/storage-lmdb/src/segments/segment-log.ts:
    - equivalent: A text has no id, so it names no file.
      mutants:
        - '[] → ["Stryker was here"] (3)'
        - '[] → ["Stryker was here"] (4)'
    - equivalent: Only narrows the type. A head with an unsealed segment has segments.
      mutants:
        - '[] → ["Stryker was here"] (7)'
    - equivalent: Either condition is enough for a head without segments.
      mutants:
        - '-1 → +1 (3)'
        - head.segments === undefined → false (2)
    - equivalent: No segment goes, and the head's last index is not above the first one's start, or was lowered before.
      mutants:
        - first < 0 → first <= 0
  libs/storage-lmdb/src/segments/segment-writer.ts:
    - speed: It makes a view of the same bytes.
      mutants:
        - done === 0 → false
