sources:
  - apps/sdk/src/fencing/
tests:
  - apps/sdk/src/fencing/
  - test/e2e/fencing/
accepted: {}
