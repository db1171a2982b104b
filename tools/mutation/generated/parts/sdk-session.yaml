sources:
  - apps/sdk/src/session/
  - apps/sdk/src/work/
tests:
  - apps/sdk/src/session/
  - apps/sdk/src/work/
accepted:
  apps/sdk/src/session/abandoned-leases.ts:
    - equivalent: No lease has that id, and the entry is the first to make room.
      mutants:
        - '[] → ["Stryker was here"]'
  apps/sdk/src/session/heartbeat-starter.ts:
    - equivalent: Only `close` clears the field. It cancels the timer, and the other caller has just checked the field.
      mutants:
        - 'this.#deferred?.isRenewing → this.#deferred.isRenewing (3)'
  apps/sdk/src/session/kept-lease.ts:
    - speed: Only saves reading the clocks. `lose` ignores a lease that is not live.
      mutants:
        - "this.#state === 'live' → true"
    - equivalent: The constructor sets the timer, and nothing clears it.
      mutants:
        - 'this.#timer?.cancel → this.#timer.cancel'
        - 'this.#timer?.cancel → this.#timer.cancel (2)'
        - 'this.#timer?.cancel → this.#timer.cancel (3)'
    - equivalent: The callbacks are never called once the lease is lost or ended.
      mutants:
        - '[] → ["Stryker was here"] (2)'
        - '[] → ["Stryker was here"] (3)'
  apps/sdk/src/session/lease-renewer.ts:
    - speed: The timer fires once at once, finds nothing overdue, and is set to the right time.
      mutants:
        - 'nowMs + answerTimeoutMs(lease.ttlMs) → nowMs - answerTimeoutMs(lease.ttlMs)'
    - equivalent: A second acknowledgement with the same send time stores the time that is stored already.
      mutants:
        - 'sentAtMs < lease.renewedAtMs → sentAtMs <= lease.renewedAtMs (2)'
  apps/sdk/src/session/session-keeper.ts:
    - equivalent: Without a signal, the listener is never called.
      mutants:
        - 'signal?.reason → signal.reason'
  apps/sdk/src/work/dense-set.ts:
    - equivalent: Only narrows the type. The set has the member, so it is not empty.
      mutants:
        - 'last === undefined → false'
  apps/sdk/src/work/running-work.ts:
    - equivalent: The result only goes to a filter, for which undefined is false too.
      mutants:
        - '() => false → () => undefined'
  apps/sdk/src/work/work.ts:
    - equivalent: The constructor replaces the position before anything reads it.
      mutants:
        - '-1 → +1'
  apps/sdk/src/work/started-work.ts:
    - equivalent: Node does not warn of many listeners on a signal. Bun does.
      mutants:
        - '{ setMaxListeners(0, this.shutdown.signal, this.ending.signal); } → {}'
        - setMaxListeners(0, this.shutdown.signal, this.ending.signal); → ;
