sources:
  - apps/sdk/src/partitions/partition-runner.ts
tests:
  - apps/sdk/src/partitions/partition-runner
accepted:
  apps/sdk/src/partitions/partition-runner.ts:
    - equivalent: Each hold sets it before it is read.
      mutants:
        - false → true (3)
    - equivalent: After the third failure, the backoff is 1 s or at least 8 s.
      mutants:
        - backoffMs > PASS_ON_LEAD_MS → backoffMs >= PASS_ON_LEAD_MS
    - equivalent: The caller has stopped waiting for the result when the signal aborted.
      mutants:
        - false → true (5)
    - equivalent: The next operator treats both alike.
      mutants:
        - () => null → () => undefined
    - equivalent: A call that is neither failing nor aborted is running, and has no stored failures to clear.
      mutants:
        - this.state === 'failing' → true
    - equivalent: The release that follows aborts the hold too, and no call of the handler is left to see the reason.
      mutants:
        - hold.abort(); → ;
    - speed: Only saves a microtask.
      mutants:
        - this.#givingUp !== null → true (2)
