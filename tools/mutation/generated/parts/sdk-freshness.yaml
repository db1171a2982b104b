sources:
  - apps/sdk/src/config/live/freshness.ts
  - apps/sdk/src/config/live/live-source.ts
tests:
  - apps/sdk/src/config/live/freshness
  - apps/sdk/src/config/live/live-source
accepted:
  apps/sdk/src/config/live/live-source.ts:
    - equivalent: Only completes the type. A live object reads no revision, version or time of a single setting.
      mutants:
        - '{ createRevision: 0, modRevision: 0, version: 0, lease: null, updatedA… → {}'
    - equivalent: A text has no namespace, so the filter drops it.
      mutants:
        - '[] → ["Stryker was here"]'
