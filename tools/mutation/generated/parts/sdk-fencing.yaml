sources:
  - apps/sdk/src/fencing/
tests:
  - apps/sdk/src/fencing/
accepted:
  apps/sdk/src/fencing/error-chain.ts:
    - equivalent: An empty block returns undefined too.
      mutants:
        - "{ // This runs in the caller's `catch`, where the error of a getter wo… → {}"
  apps/sdk/src/fencing/fence-sql.ts:
    - equivalent: Only narrows the type. `Number.isSafeInteger` is false for anything but a number.
      mutants:
        - "typeof token !== 'number' → false"
  apps/sdk/src/fencing/fenced-transaction.ts:
    - equivalent: The state is only compared with two texts.
      mutants:
        - '() => null → () => undefined'
  apps/sdk/src/fencing/transaction-state.ts:
    - equivalent: Neither null nor undefined reads as `yes`, `none` or digits.
      mutants:
        - '() => null → () => undefined'
        - 'id !== null → true'
