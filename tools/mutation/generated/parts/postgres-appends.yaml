sources:
  - libs/storage-postgres/src/log/append-batch.ts
  - libs/storage-postgres/src/log/append-point.ts
  - libs/storage-postgres/src/log/log-writer.ts
tests:
  - libs/storage-postgres/src/log/append-batch
accepted:
  libs/storage-postgres/src/log/append-batch.ts:
    - equivalent: Only narrows the type. The list is not empty.
      mutants:
        - kept.at(-1)?.index → kept.at(-1).index
    - speed: It copies the list of entries.
      mutants:
        - kept.length === 0 → false (2)
  libs/storage-postgres/src/log/append-point.ts:
    - speed: A shortcut. The last row gives the same end of the log.
      mutants:
        - truncateFrom > tail.lastIndex → false
    - speed: The row before the truncation is written again, with all its entries.
      mutants:
        - row.lastIndex < truncateFrom → false
        - '{ return { tail: { lastIndex: row.lastIndex, checksum: row.checksum },… → {}'
    - equivalent: A split row keeps an entry, so only the checksum of this tail is used.
      mutants:
        - row.firstIndex - 1 → row.firstIndex + 1
  libs/storage-postgres/src/log/log-writer.ts:
    - equivalent: The names of the statements stay distinct.
      mutants:
        - at + 1 → at - 1
        - at + 1 → at - 1 (2)
    - equivalent: Only narrows the type. There is one row.
      mutants:
        - row !== undefined → true
    - speed: The general statement writes the same.
      mutants:
        - row !== undefined && write.rows.length === 1 && write.dropFrom === nul… → false
        - row !== undefined → row === undefined
        - '{ const values = [...stateValues(write, place), ...appendValues(row)];… → {}'
