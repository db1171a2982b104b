sources:
  - apps/sdk/src/config/live/candidate-views.ts
  - apps/sdk/src/config/readers/assignment-watch.ts
tests:
  - apps/sdk/src/config/live/canary-views
  - apps/sdk/src/config/readers/assignment-watch
accepted:
  apps/sdk/src/config/live/candidate-views.ts:
    - equivalent: The read ends at once unless the reader is a canary.
      mutants:
        - this.#isCanary → true
