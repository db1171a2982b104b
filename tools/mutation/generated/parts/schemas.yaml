sources:
  - libs/node-service/src/config/commit/validating-proposer.ts
  - libs/state-machine/src/config/schema-guard.ts
tests:
  - libs/node-service/src/config/commit/validating-proposer
  - libs/state-machine/src/config/schema-guard
accepted:
  libs/node-service/src/config/commit/validating-proposer.ts:
    - equivalent: Only narrows the type. Each command has an item in every list.
      mutants:
        - command === undefined → false
        - '[] → ["Stryker was here"] (2)'
        - check?.verdict → check.verdict
        - checks[index]?.verdict → checks[index].verdict
        - check?.verdict → check.verdict (2)
    - equivalent: Only narrows the type. Other origins have no lease, other outcomes have no code, and `outcomeAsSent` returns them as they are.
      mutants:
        - origin.type === 'session' → true
        - outcome.type === 'transaction' → true
        - outcome.type === 'refused' → true (2)
    - equivalent: The findings for a write that stays out of the log are not read.
      mutants:
        - '[] → ["Stryker was here"] (3)'
  libs/state-machine/src/config/schema-guard.ts:
    - speed: A shortcut. Without schemas, none covers a key.
      mutants:
        - schemas.size > 0 → true
        - schemas.size > 0 → schemas.size >= 0
    - equivalent: Only narrows the type. No other command has `isPlan`, and a candidate that was checked exists.
      mutants:
        - command.command.type === 'checkStart' → true
        - schemas.get(candidate)?.schema → schemas.get(candidate).schema (2)
