sources:
  - apps/sdk/src/elections/election-observer.ts
  - apps/sdk/src/elections/leader-run.ts
  - apps/sdk/src/watch/by-revision.ts
  - apps/sdk/src/watch/watch-stream.ts
tests:
  - apps/sdk/src/elections/election-observer
  - apps/sdk/src/elections/leader-run
  - apps/sdk/src/watch/stream-order
accepted:
  apps/sdk/src/elections/election-observer.ts:
    - equivalent: Each pull checks the signal itself.
      mutants:
        - signal?.aborted === true → false
    - equivalent: An undefined signal counts as none.
      mutants:
        - signal === undefined → false
    - equivalent: Only the first count is 0, in either direction.
      mutants:
        - pulls++ → pulls--
  apps/sdk/src/elections/leader-run.ts:
    - equivalent: Only narrows the type. One cause has aborted, and only the last can be missing.
      mutants:
        - causes.find((cause) => cause?.aborted)?.reason → causes.find(cause => cause?.aborted).reason
        - cause?.aborted → cause.aborted (2)
    - equivalent: A missing result is undefined too.
      mutants:
        - '{ result: undefined } → {}'
  apps/sdk/src/watch/by-revision.ts:
    - equivalent: Only narrows the type. An equal revision has a group.
      mutants:
        - groups.at(-1)?.push → groups.at(-1).push
  apps/sdk/src/watch/watch-stream.ts:
    - speed: With too high a count, each call waits a microtask for the one before it, which has settled.
      mutants:
        - result !== null → false (2)
        - this.#unanswered -= 1 → this.#unanswered += 1
        - this.#unanswered -= 1 → this.#unanswered += 1 (2)
    - speed: A stopped stream keeps the rest of one batch, which nothing reads.
      mutants:
        - this.#letGo(); → ; (2)
