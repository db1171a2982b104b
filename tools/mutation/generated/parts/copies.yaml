sources:
  - libs/replica/src/copies/copy-watch.ts
  - libs/replica/src/copies/roll-call.ts
  - libs/replica/src/copies/settle-origin.ts
  - libs/replica/src/copies/signs.ts
  - libs/replica/src/copies/store-memory.ts
  - libs/replica/src/copies/verdict.ts
tests:
  - libs/replica/src/copies/
  - test/simulator/copies/copy-watch
accepted:
  libs/replica/src/copies/copy-watch.ts:
    - equivalent: No place is empty or undefined, so the first comparison replaces it.
      mutants:
        - "{ place: '', server: '', atMs: 0 } → {}"
    - equivalent: Only narrows the type. A lack, or an origin, comes with facts.
      mutants:
        - facts !== null → true
        - facts?.tables → facts.tables
    - equivalent: The error is caught, and gives the same answer.
      mutants:
        - (await session.readFacts())?.owner → (await session.readFacts()).owner
    - equivalent: Without a change or a loss, neither field affects the verdict.
      mutants:
        - "{ witnesses: 'none' as const, predecessor: null } → {}"
    - speed: It waits for one more poll.
      mutants:
        - clock.nowMs() >= endMs → clock.nowMs() > endMs
        - clock.nowMs() >= this.compared.atMs + patienceMs → clock.nowMs() > this.compared.atMs + patienceMs
  libs/replica/src/copies/roll-call.ts:
    - equivalent: No process has this key, and it is the first to be forgotten.
      mutants:
        - '[] → ["Stryker was here"]'
        - '[] → ["Stryker was here"] (2)'
        - '[] → ["Stryker was here"] (6)'
        - '[] → ["Stryker was here"] (7)'
  libs/replica/src/copies/store-memory.ts:
    - equivalent: Only narrows the type. A sighting without an origin is not kept.
      mutants:
        - origin === null → false
    - speed: It spares a query. A store has no entry of a term above its own.
      mutants:
        - facts.term > end.term → true
        - facts.term > end.term → facts.term >= end.term
  libs/replica/src/copies/settle-origin.ts:
    - equivalent: The ids differ only for a new history, whose id no recorded origin has.
      mutants:
        - facts.storeId === origin.storeId → true
    - equivalent: No store is at a place of that name.
      mutants:
        - '[] → ["Stryker was here"]'
