sources:
  - libs/state-machine/src/apply/comparisons.ts
  - libs/state-machine/src/mvcc/key-space.ts
  - libs/state-machine/src/mvcc/revision-gaps.ts
tests:
  - libs/state-machine/src/apply/transaction.test
  - libs/state-machine/src/mvcc/entry-memory
  - libs/state-machine/src/mvcc/key-space
  - libs/state-machine/src/mvcc/revision-gaps
  - libs/state-machine/src/mvcc/history-eviction.test
accepted:
  libs/state-machine/src/apply/comparisons.ts:
    - speed: A single key is also a range.
      mutants:
        - "!isSingleKey(range) || range.start === '' → true"
    - equivalent: Only narrows the type. No other case is decoded, and the value of a missing key is never compared.
      mutants:
        - 'default: return assertNever(comparison.result); → default:'
        - 'default: return assertNever(comparison); → default:'
        - record === null → false (2)
        - '-1 → +1'
    - equivalent: Equal texts have been handled before.
      mutants:
        - left < right → left <= right
    - equivalent: A byte beyond the shorter value orders the two as their lengths do.
      mutants:
        - Math.min(left.length, right.length) → Math.max(left.length, right.length)
        - index < shared → index <= shared
  libs/state-machine/src/mvcc/key-space.ts:
    - equivalent: The first write replaces the placeholder, and a frozen view is never swept.
      mutants:
        - '[] → ["Stryker was here"]'
        - '[] → ["Stryker was here"] (3)'
    - speed: Each chunk of the index is copied at most once more.
      mutants:
        - '{ this.#versions.thaw(); } → {}'
    - speed: Each version keeps a copy of its key, which the retained size counts in any case.
      mutants:
        - previous === null → true
    - equivalent: Only narrows the type. A live key has a record, and the list is not empty.
      mutants:
        - record !== null → true
        - key === undefined → false
    - speed: A shortcut. The index gives the same count.
      mutants:
        - query.limit === 0 || records.length < query.limit → false
        - query.limit === 0 || records.length < query.limit → query.limit === 0 && records.length < query.limit
        - query.limit === 0 → false
        - records.length < query.limit → false
    - speed: A shortcut. The history has the same records at the current revision.
      mutants:
        - query.revision === this.#revision → false
    - equivalent: At equality, the assignment changes nothing.
      mutants:
        - revision > this.#readableFrom → revision >= this.#readableFrom
    - speed: A shortcut for a key that has nothing to free.
      mutants:
        - '!isOnly → true'
        - dropped.length > 0 → true
        - dropped.length > 0 → dropped.length >= 0
    - speed: Without it, the index copies each chunk once more than it needs to.
      mutants:
        - this.#versions.thaw(); → ;
    - speed: Only fixes the rows of a captured checkpoint earlier. Until then, it keeps at most one version of each key.
      mutants:
        - this.#changes.swept(); → ;
