sources:
  - apps/sdk/src/locks/entry-watches.ts
tests:
  - apps/sdk/src/locks/entry-watch-rounds
accepted: {}
