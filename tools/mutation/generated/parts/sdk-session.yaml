sources:
  - apps/sdk/src/session/
  - apps/sdk/src/work/
tests:
  - apps/sdk/src/session/
  - apps/sdk/src/work/
  - apps/sdk/src/locks/lock.
  - apps/sdk/src/shutdown/
accepted: {}
