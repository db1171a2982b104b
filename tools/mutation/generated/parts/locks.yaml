sources:
  - libs/state-machine/src/locks/
tests:
  - libs/state-machine/src/locks/
  - libs/state-machine/src/leases/
  - libs/state-machine/src/state-
accepted: {}
