sources:
  - libs/node-service/src/lessor/
tests:
  - libs/node-service/src/lessor/
accepted: {}
