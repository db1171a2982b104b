sources:
  - libs/replica/src/driver/driven-replica.ts
tests:
  - libs/replica/src/driver/driven-replica
  - libs/replica/src/driver/replica-driver
  - libs/replica/src/transfer-calls
accepted: {}
