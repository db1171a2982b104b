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
  apps/sdk/src/fencing/released-forms.ts:
    - equivalent: With a declared parameter and a connection that is not assumed, `runReleasedForm` takes the steps of `runFenced`.
      mutants:
        - "!('take' in source) && source.isAssumed → !('take' in source) || source.isAssumed"
    - equivalent: The release of a connection that is not a pool's ignores its argument.
      mutants:
        - 'false → true'
    - equivalent: Both times are missing together, and a comparison of 0 with such a text is false, as that of 0 with 0 is.
      mutants:
        - '[] → ["Stryker was here"] (3)'
        - '[] → ["Stryker was here"] (4)'
    - equivalent: Only narrows the type. A rejected result has no value.
      mutants:
        - "result.status === 'fulfilled' → true"
  apps/sdk/src/fencing/transaction-state.ts:
    - equivalent: Neither null nor undefined reads as `yes`, `none` or digits.
      mutants:
        - '() => null → () => undefined'
        - 'id !== null → true'
