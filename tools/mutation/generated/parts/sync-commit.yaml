sources:
  - libs/node-service/src/config/sync/last-plan.ts
  - libs/state-machine/src/sync/blocked-claims.ts
  - libs/state-machine/src/sync/claim-writes.ts
  - libs/state-machine/src/sync/execute.ts
tests:
  - libs/node-service/src/config/sync/last-plan
  - libs/state-machine/src/sync/
accepted:
  libs/state-machine/src/sync/claim-writes.ts:
    - speed: It pauses at each key, or never. An entry shows nothing until its end in either case.
      mutants:
        - pace.isDue() → true
        - pace.isDue() → false
  libs/state-machine/src/sync/execute.ts:
    - speed: It pauses at each key, or never. An entry shows nothing until its end in either case.
      mutants:
        - pace.isDue() → true
        - pace.isDue() → false
        - pace.isDue() → true (2)
        - pace.isDue() → false (2)
    - speed: A shortcut. Without a later revision, the search finds no later write.
      mutants:
        - keySpace.revision === checkedRevision → false
  libs/node-service/src/config/sync/last-plan.ts:
    - speed: A shortcut. Without a later revision, the search finds no later write.
      mutants:
        - reader.revision > compared.revision → true
        - reader.revision > compared.revision → reader.revision >= compared.revision
