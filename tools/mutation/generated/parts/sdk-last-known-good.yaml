sources:
  - apps/sdk/src/config/live/last-known-good.ts
tests:
  - apps/sdk/src/config/live/last-known-good
accepted:
  apps/sdk/src/config/live/last-known-good.ts:
    - equivalent: The error for a missing draft is caught anyway.
      mutants:
        - '{ force: true } → {}'
        - true → false (7)
