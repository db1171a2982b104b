sources:
  - libs/node-service/src/watch/event-batch.ts
  - libs/node-service/src/watch/shared-message.ts
tests:
  - libs/node-service/src/watch/event-batch
  - libs/node-service/src/watch/shared-message
accepted:
  libs/node-service/src/watch/event-batch.ts:
    - equivalent: It stores the value that is there already.
      mutants:
        - matches.length === 0 → true
        - key > bounds.last → key >= bounds.last
        - key < bounds.first → key <= bounds.first
