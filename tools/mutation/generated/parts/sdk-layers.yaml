sources:
  - apps/sdk/src/config/layers/layers-feed.ts
tests:
  - apps/sdk/src/config/layers/layers-feed
accepted: {}
