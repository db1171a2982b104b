sources:
  - libs/state-machine/src/sessions/
  - libs/state-machine/src/leases/
  - libs/state-machine/src/apply/exactly-once
tests:
  - libs/state-machine/src/sessions/
  - libs/state-machine/src/leases/
  - libs/state-machine/src/apply/exactly-once
  - libs/state-machine/src/state-
accepted: {}
