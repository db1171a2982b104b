sources:
  - libs/node-service/src/watch/access-checks.ts
  - libs/node-service/src/watch/delivery.ts
  - libs/node-service/src/watch/live-watches.ts
  - libs/node-service/src/watch/past-slices.ts
  - libs/node-service/src/watch/watch-hub.ts
  - libs/node-service/src/watch/watch-opener.ts
tests:
  - libs/node-service/src/watch/watch-hub.test
  - libs/node-service/src/watch/watch-hub-past
  - libs/node-service/src/watch/watch-l
  - libs/node-service/src/watch/watch-opener
accepted:
  libs/node-service/src/watch/access-checks.ts:
    - speed: A shortcut before the look-up in an empty set.
      mutants:
        - this.unchecked.size > 0 → true
        - this.unchecked.size > 0 → this.unchecked.size >= 0
  libs/node-service/src/watch/delivery.ts:
    - equivalent: Both callers look again whether the watch is still theirs, and then ignore the result.
      mutants:
        - false → true (3)
    - equivalent: Only narrows the type. These messages are all events, a batch has both ends or none, and each key is in the map.
      mutants:
        - message.content.type === 'events' → true
  libs/node-service/src/watch/watch-hub.ts:
    - equivalent: Only narrows the type. These messages are all events, a batch has both ends or none, and each key is in the map.
      mutants:
        - first === undefined || last === undefined → first === undefined && last === undefined
        - first === undefined → false
        - last === undefined → false (2)
        - '[] → ["Stryker was here"] (4)'
    - speed: One more pump, which finds nothing to do.
      mutants:
        - this.behind.size > 0 → true (5)
        - this.behind.size > 0 → this.behind.size >= 0 (5)
    - speed: The watch reads the undistributed revisions from the history, and is then live too.
      mutants:
        - Math.min(this.distributedRevision, reader.revision) → Math.max(this.distributedRevision, reader.revision)
    - speed: A closed watch leaves the set a little later in any case, and gets nothing meanwhile.
      mutants:
        - this.reading.delete(watch); → ;
        - this.unread.delete(watch); → ;
        - this.delivery.awaitingRoom.delete(watch); → ;
    - speed: Only saves looking for the watch's slice at each pump, until it has its turn.
      mutants:
        - this.unread.add(watch); → ;
  libs/node-service/src/watch/watch-opener.ts:
    - speed: It waits for one more microtask.
      mutants:
        - catchingUp === null → false
