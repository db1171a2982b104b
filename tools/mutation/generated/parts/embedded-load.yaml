sources:
  - libs/storage-lmdb/src/log/
  - libs/storage-lmdb/src/segments/read-segments.ts
tests:
  - libs/storage-lmdb/src/log/
  - libs/storage-lmdb/src/segments/read-segments
accepted:
  libs/storage-lmdb/src/log/lmdb-log-store.ts:
    - equivalent: The load sets it, and comes before any write.
      mutants:
        - false → true
  libs/storage-lmdb/src/segments/read-segments.ts:
    - equivalent: No header fits at the end of the file.
      mutants:
        - offset < file.length → offset <= file.length
    - equivalent: A text has no id, so it names no segment.
      mutants:
        - '[] → ["Stryker was here"] (2)'
