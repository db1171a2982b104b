sources:
  - libs/replica/src/proposals/proposal-envelope.ts
tests:
  - libs/replica/src/proposals/proposal-envelope
accepted: {}
