sources:
  - libs/raft/src/
tests:
  - libs/raft/
  - test/raft/paper/
  - test/raft/scenarios/scenarios
accepted: {}
