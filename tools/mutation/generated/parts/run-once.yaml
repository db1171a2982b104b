sources:
  - apps/sdk/src/once/
tests:
  - apps/sdk/src/once/
  - apps/sdk/src/nest/unstored-result
accepted:
  apps/sdk/src/once/expired-records.ts:
    - equivalent: Only narrows the type. A page that has more after it is not empty.
      mutants:
        - entries.at(-1)?.key → entries.at(-1).key
  apps/sdk/src/once/run-once.ts:
    - equivalent: Only narrows the type. Only its holder releases an entry, and the function has not begun.
      mutants:
        - entry === undefined → false
    - equivalent: Only for the type. An option that is undefined counts as left out.
      mutants:
        - waitMs !== undefined → true
        - signal !== undefined → true
