sources:
  - apps/sdk/src/watch/history-guard.ts
  - apps/sdk/src/watch/subscription.ts
  - apps/sdk/src/watch/watch-hub.ts
tests:
  - apps/sdk/src/watch/resumed-watches
accepted:
  apps/sdk/src/watch/history-guard.ts:
    - equivalent: An equal revision is replaced by itself.
      mutants:
        - revision > this.#highestRevision → revision >= this.#highestRevision
  apps/sdk/src/watch/subscription.ts:
    - speed: A shortcut. The filter keeps the same events.
      mutants:
        - from === null || (first !== undefined && eventRevision(first) >= from) → false
        - from === null || (first !== undefined && eventRevision(first) >= from) → from === null && first !== undefined && eventRevision(first) >= from
        - first !== undefined && eventRevision(first) >= from → false
        - eventRevision(first) >= from → eventRevision(first) > from
    - equivalent: Only narrows the type. Each revision is at least null.
      mutants:
        - from === null → false
        - this.#nextRevision === null → false (3)
    - equivalent: The hub is the only host outside tests, and passes it.
      mutants:
        - this.host.answered?.() → this.host.answered()
        - this.host.answered?.() → this.host.answered() (2)
  apps/sdk/src/watch/watch-hub.ts:
    - equivalent: Only narrows the type. An end has no revision to note, and a watch without an id nothing to delete.
      mutants:
        - message.type !== 'ended' → true
        - watchId === undefined → false (2)
