sources:
  - apps/sdk/src/locks/held-entry.ts
  - apps/sdk/src/locks/hold-limit.ts
tests:
  - apps/sdk/src/locks/held-entry
accepted:
  apps/sdk/src/locks/held-entry.ts:
    - equivalent: After a release or a loss, nothing is left to hear of.
      mutants:
        - this.#released === null → true
    - equivalent: Only narrows the type. Reading `signal` makes the controller.
      mutants:
        - this.#controller?.abort → this.#controller.abort (2)
