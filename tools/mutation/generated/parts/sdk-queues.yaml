sources:
  - apps/sdk/src/locks/eviction-watch.ts
  - apps/sdk/src/locks/local-mutexes.ts
  - apps/sdk/src/locks/queue-client.ts
tests:
  - apps/sdk/src/locks/eviction-watch
  - apps/sdk/src/locks/mutex-turns
  - apps/sdk/src/locks/queue-client
accepted:
  apps/sdk/src/locks/eviction-watch.ts:
    - equivalent: It is read only for the lease that `follow` has set, which replaces it.
      mutants:
        - '{ revision: 0, tokens: new Set<number>() } → {}'
    - equivalent: Only narrows the type. A watch is opened only for a lease.
      mutants:
        - this.#lease?.lose → this.#lease.lose
  apps/sdk/src/locks/local-mutexes.ts:
    - equivalent: A waiter is missing from its queue only after that was emptied.
      mutants:
        - index >= 0 → true
    - equivalent: Only narrows the type. Only a signal aborts.
      mutants:
        - signal?.reason → signal.reason
  apps/sdk/src/locks/queue-client.ts:
    - equivalent: A caller that has just got the mutex finds no holder to report.
      mutants:
        - guard === null → true
    - equivalent: The guard is not leaving, so the next check returns it.
      mutants:
        - guard !== null → false
    - equivalent: Cancelling a request that has settled does nothing.
      mutants:
        - '{ wait.cancel = null; } → {}'
    - speed: The shared guard keeps one entry in memory, and nothing reads it.
      mutants:
        - grant.guard !== NO_GUARD → true
