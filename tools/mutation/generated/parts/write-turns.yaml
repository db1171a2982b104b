sources:
  - libs/node-service/src/config/commit/session-order.ts
  - libs/node-service/src/config/write-check/dependent-writes.ts
tests:
  - libs/node-service/src/config/commit/session-order
  - libs/node-service/src/config/write-check/dependent-writes
accepted:
  libs/node-service/src/config/commit/session-order.ts:
    - speed: A shortcut. An empty map has no session.
      mutants:
        - this.queues.size > 0 → true
        - this.queues.size > 0 → this.queues.size >= 0
    - speed: Waiting for nothing starts the timer one microtask later.
      mutants:
        - caughtUp !== undefined → true
    - equivalent: Only a change of the count matters.
      mutants:
        - queue.checkCount += 1 → queue.checkCount -= 1
  libs/node-service/src/config/write-check/dependent-writes.ts:
    - equivalent: Only narrows the type. A view has a reader, the first write begins a part, and any other write of settings has a prefix.
      mutants:
        - first?.[1] → first[1]
        - '[] → ["Stryker was here"]'
        - parts.at(-1)?.push → parts.at(-1).push
        - '[] → ["Stryker was here"] (5)'
