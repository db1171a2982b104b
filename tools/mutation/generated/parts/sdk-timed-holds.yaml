sources:
  - apps/sdk/src/locks/timed/hold-attempts.ts
  - apps/sdk/src/locks/timed/hold-requests.ts
  - apps/sdk/src/locks/timed/hold-state.ts
  - apps/sdk/src/locks/timed/timed-holds.ts
tests:
  - apps/sdk/src/locks/timed/hold-
  - apps/sdk/src/locks/timed/timed-holds
accepted:
  apps/sdk/src/locks/timed/hold-state.ts:
    - speed: A shortcut. Without a controller, nothing is aborted.
      mutants:
        - this.#controller !== null → true
    - equivalent: Only narrows the type. The controller was just checked.
      mutants:
        - this.#controller?.abort → this.#controller.abort
  apps/sdk/src/locks/timed/timed-holds.ts:
    - speed: Shortcuts. The code that follows does nothing for an unknown watch, an ended hold or an empty list.
      mutants:
        - this.#byWatchId.size === 0 → false
        - this.#new.filter(({ isEnded }) => !isEnded) → this.#new
        - states.length === 0 → false
  apps/sdk/src/locks/timed/hold-requests.ts:
    - equivalent: The only caller passes it.
      mutants:
        - onRepeat?.(unchangedSince) → onRepeat(unchangedSince)
