sources:
  - apps/sdk/src/config/live/candidate-views.ts
  - apps/sdk/src/config/readers/assignment-task.ts
  - apps/sdk/src/config/readers/assignment-watch.ts
tests:
  - apps/sdk/src/config/live/canary-views
  - apps/sdk/src/config/readers/assignment-task
  - apps/sdk/src/config/readers/assignment-watch
accepted:
  apps/sdk/src/config/live/candidate-views.ts:
    - equivalent: The read ends at once unless the reader is a canary.
      mutants:
        - this.#isCanary → true
  apps/sdk/src/config/readers/assignment-task.ts:
    - equivalent: Only narrows the type. After a rejection, nothing reads the list.
      mutants:
        - validation.reason === null → true
    - equivalent: The caller treats both alike.
      mutants:
        - () => null → () => undefined
