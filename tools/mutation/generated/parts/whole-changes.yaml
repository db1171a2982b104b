sources:
  - libs/node-service/src/config/sync/sync-folder.ts
  - libs/state-machine/src/config/config-change.ts
tests:
  - libs/node-service/src/config/sync/sync-folder
  - libs/state-machine/src/config/config-change
  - libs/state-machine/src/config/config-state
  - test/e2e/sync-laws/races
accepted:
  libs/node-service/src/config/sync/sync-folder.ts:
    - speed: The plan is not kept, so the sync reads its files again.
      mutants:
        - asks → false
        - '{ request, schemaRevision, files } → {}'
        - LAST_PLANS.set(parts, last); → ;
    - speed: The state machine also checks the changed namespaces a second time, as layers.
      mutants:
        - layers.filter((each) => !due.some(({ compared }) => compared.request.n… → layers
        - due.some(({ compared }) => compared.request.namespace === each) → due.every(({ compared }) => compared.request.namespace === each)
        - ({ compared }) => compared.request.namespace === each → () => undefined
        - compared.request.namespace === each → false
    - speed: A shortcut. Without schemas and secrets, a rehearsal finds nothing.
      mutants:
        - parsed.hidesValues || schemasOf(parts, request.namespace).length > 0 → true
        - schemasOf(parts, request.namespace).length > 0 → schemasOf(parts, request.namespace).length >= 0
    - equivalent: A request has at least one file, whose result replaces the item.
      mutants:
        - new Array<Result>() → new Array([])
    - equivalent: The keys of a map differ.
      mutants:
        - one.key < other.key → one.key <= other.key
    - equivalent: Neither the last write nor the state machine's check depends on the order of the layers.
      mutants:
        - '[...new Set(stacks.flatMap(({ namespaces }) => namespaces))].sort() → [...new Set(stacks.flatMap(({ namespaces }) => namespaces))]'
  libs/state-machine/src/config/config-change.ts:
    - speed: It pauses at other times, or never. An entry shows nothing until its end in either case.
      mutants:
        - pace.isDue(command.writes.length) → true
        - pace.isDue(command.writes.length) → false
        - pace.isDue() → true
        - pace.isDue() → false
        - pace.isDue(1 + dropped) → true
        - pace.isDue(1 + dropped) → false
        - 1 + dropped → 1 - dropped
        - pace.isDue() → true (2)
        - pace.isDue() → false (2)
    - equivalent: A retention is no purge and has no name, so it erases no base and no tried value.
      mutants:
        - '[] → ["Stryker was here"]'
        - command.type === 'configPurge' → true (2)
        - isPurge → true
    - equivalent: The check reads no value of the records.
      mutants:
        - false → true
    - speed: A shortcut. The scan refuses the same basis.
      mutants:
        - 'state.keySpace.rangeNow({ ...query, limit: 1 }).count < basis.count → false'
