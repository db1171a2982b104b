sources:
  - apps/sdk/src/fencing/
tests:
  - apps/sdk/src/fencing/
accepted:
  apps/sdk/src/fencing/connections.ts:
    - equivalent: Both values are falsy, and the status is only compared with two texts.
      mutants:
        - () => false → () => undefined
        - () => null → () => undefined
    - equivalent: Only narrows the type. `BigInt(null)` throws before any statement is sent, and that error is ignored.
      mutants:
        - transactionId !== null → true
    - equivalent: Nothing reads the list that stands in for a mock's subscribers.
      mutants:
        - '[] → ["Stryker was here"]'
  apps/sdk/src/fencing/error-chain.ts:
    - equivalent: An empty block returns undefined too.
      mutants:
        - "{ // This runs in the caller's `catch`, where the error of a getter wo… → {}"
  apps/sdk/src/fencing/fence-sql.ts:
    - equivalent: Only narrows the type. `Number.isSafeInteger` is false for anything but a number.
      mutants:
        - "typeof token !== 'number' → false"
  apps/sdk/src/fencing/lent-client.ts:
    - equivalent: Only the loan of a pool's connection is asked whether it was used.
      mutants:
        - false → true (4)
  apps/sdk/src/fencing/open-writes.ts:
    - equivalent: A text is no running write, and has no connection.
      mutants:
        - '[] → ["Stryker was here"]'
    - equivalent: Only narrows the type. The guard and the listener end with the client's entry, which each of its writes keeps.
      mutants:
        - watched.get(connection)?.transaction → watched.get(connection).transaction
        - known?.transaction → known.transaction
        - watched.get(connection)?.covering → watched.get(connection).covering
        - '[] → ["Stryker was here"] (2)'
    - equivalent: A statement waits only for writes with their own transaction, and their savepoints end before that.
      mutants:
        - hasWaited && !outlivesCall(write) → false
  apps/sdk/src/fencing/pool-wait.ts:
    - equivalent: Only narrows the type. Each callback runs only after its signal has aborted.
      mutants:
        - ended?.reason → ended.reason
        - signals.find((signal) => signal?.aborted)?.reason → signals.find(signal => signal?.aborted).reason
  apps/sdk/src/fencing/token-holds.ts:
    - equivalent: A text has no token, so the filter drops it.
      mutants:
        - '[] → ["Stryker was here"]'
  apps/sdk/src/fencing/transaction-state.ts:
    - equivalent: Neither null nor undefined reads as `yes`, `none` or digits.
      mutants:
        - '() => null → () => undefined'
        - 'id !== null → true'
