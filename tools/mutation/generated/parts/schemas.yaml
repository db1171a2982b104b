sources:
  - libs/node-service/src/config/commit/validating-proposer.ts
  - libs/state-machine/src/config/schema-guard.ts
tests:
  - libs/node-service/src/config/commit/validating-proposer
  - libs/state-machine/src/config/schema-guard
accepted:
  libs/state-machine/src/config/schema-guard.ts:
    - speed: A shortcut. Without schemas, none covers a key.
      mutants:
        - schemas.size > 0 → true
        - schemas.size > 0 → schemas.size >= 0
    - equivalent: Only narrows the type. No other command has `isPlan`, and a candidate that was checked exists.
      mutants:
        - command.command.type === 'checkStart' → true
        - schemas.get(candidate)?.schema → schemas.get(candidate).schema (2)
  libs/node-service/src/config/commit/validating-proposer.ts:
    - equivalent: Only narrows the type. Each command has an item in every list.
      mutants:
        - command === undefined → false
        - '[] → ["Stryker was here"] (2)'
        - command?.type → command.type
        - check?.verdict → check.verdict
        - checks[index]?.verdict → checks[index].verdict
        - checks[at]?.verdict → checks[at].verdict
        - command !== undefined → true
        - check?.verdict → check.verdict (2)
    - equivalent: Only narrows the type. Other origins have no lease, and other outcomes have no code or id.
      mutants:
        - origin.type === 'session' → true
        - outcome.type === 'rolloutChanged' → true
        - outcome.type === 'refused' → true (2)
    - equivalent: Only narrows the type. A single command that gets here has a refusal.
      mutants:
        - first !== null → true
    - speed: A shortcut. Without a refusal, the lists are copied as they are.
      mutants:
        - refusals.every((each) => each === null) → false
        - (each) => each === null → () => undefined
        - each === null → false
    - equivalent: Only narrows the type. No session has the id null.
      mutants:
        - session !== null → true
