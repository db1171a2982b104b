sources:
  - apps/sdk/src/requests/answer-decision.ts
  - apps/sdk/src/requests/follow-ups.ts
  - apps/sdk/src/requests/frame-builder.ts
  - apps/sdk/src/requests/id-window.ts
  - apps/sdk/src/requests/pending-request.ts
  - apps/sdk/src/requests/planned-writes.ts
  - apps/sdk/src/requests/request-pipeline.ts
  - apps/sdk/src/requests/unavailable-streak.ts
  - apps/sdk/src/requests/write-order.ts
tests:
  - apps/sdk/src/requests/write-
accepted:
  apps/sdk/src/requests/follow-ups.ts:
    - speed: A shortcut. The filter keeps the same requests.
      mutants:
        - taken.length > 0 → true
        - taken.length > 0 → taken.length >= 0
  apps/sdk/src/requests/frame-builder.ts:
    - speed: A fast path, which gives the same frame.
      mutants:
        - requests.length === 1 → false
        - only !== undefined → false
  apps/sdk/src/requests/pending-request.ts:
    - equivalent: An error without details gets empty ones.
      mutants:
        - '[undefined, {}] → []'
  apps/sdk/src/requests/planned-writes.ts:
    - equivalent: A planned write is not among the ordered ones, so their ranks differ.
      mutants:
        - other.rank < pending.rank → other.rank <= pending.rank (2)
    - equivalent: Callers treat undefined as false.
      mutants:
        - '{ // It is malformed, which is for the node to say. return false; } → {}'
    - speed: A retry searches the earlier writes again, and finds none.
      mutants:
        - this.#cleared.add(pending); → ;
  apps/sdk/src/requests/request-pipeline.ts:
    - equivalent: A flush drops whatever is not a pending request.
      mutants:
        - '[] → ["Stryker was here"]'
        - '[] → ["Stryker was here"] (2)'
        - '[] → ["Stryker was here"] (3)'
        - '[] → ["Stryker was here"] (5)'
    - speed: A flush scans the requests beyond the window in vain.
      mutants:
        - false → true
        - isOutsideWindow(pending.request) → true
        - isBeyondWindow && !this.#looksBeyondWindow → false
        - this.#looksBeyondWindow &&= isHeld !== null → this.#looksBeyondWindow ||= isHeld !== null
        - isHeld !== null → true
    - speed: Shortcuts around a flush, a sort or a copy that changes nothing.
      mutants:
        - this.#outbox.length > 0 || this.#followUps.size > 0 → true
        - this.#outbox.length > 0 → this.#outbox.length >= 0
        - this.#followUps.size > 0 → this.#followUps.size >= 0
        - delayed.length > 0 → true
        - delayed.length > 0 → delayed.length >= 0
        - this.#followUps.size > 0 → true
        - this.#followUps.size > 0 → this.#followUps.size >= 0 (2)
        - next < outbox.length → true
        - next < outbox.length → next <= outbox.length (2)
    - equivalent: A closed pipeline has nothing to send.
      mutants:
        - false → true (8)
    - equivalent: Only narrows the type. A write is sent only with a session, and an index past the end is skipped.
      mutants:
        - refused !== null → true
        - next < outbox.length → next <= outbox.length
        - pending === undefined → false (2)
    - equivalent: An equal time is replaced by itself.
      mutants:
        - dueMs < earliestMs → dueMs <= earliestMs
  apps/sdk/src/requests/write-order.ts:
    - equivalent: Nothing is sent before a connection, which resets it.
      mutants:
        - false → true
