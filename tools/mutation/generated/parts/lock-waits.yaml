sources:
  - libs/node-service/src/locks/acquisition.ts
  - libs/node-service/src/locks/leave-queue.ts
  - libs/node-service/src/locks/waiters.ts
tests:
  - libs/node-service/src/locks/acquisition
  - libs/node-service/src/locks/leave-queue
accepted:
  libs/node-service/src/locks/acquisition.ts:
    - equivalent: '`leave` checks the phase itself.'
      mutants:
        - this.phase === 'waiting' → true
    - equivalent: Only narrows the type. No other outcome has `left`, a request without an outcome has been answered, and a queue key has details.
      mutants:
        - outcome?.type === 'queueLeft' → true
        - outcome?.type → outcome.type
        - reader.queueKeyDetails(own.key)?.grantedAtMs → reader.queueKeyDetails(own.key).grantedAtMs
    - speed: A shortcut. The search finds no holder that such a lock has waited for.
      mutants:
        - '!isWaiting && (reader.queueKeyDetails(own.key)?.grantedAtMs ?? null) =… → false'
    - speed: It copies the result.
      mutants:
        - traced === null → false
    - speed: A shortcut. The first entry of a plain lock always holds.
      mutants:
        - holder.caller !== undefined → true
  libs/node-service/src/locks/waiters.ts:
    - speed: A shortcut before a look-up that finds nothing.
      mutants:
        - this.count === 0 → false
        - this.count === 0 → false (2)
        - isQueueKey(key) → true
