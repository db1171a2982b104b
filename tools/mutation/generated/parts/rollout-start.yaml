sources:
  - libs/state-machine/src/rollouts/start.ts
  - libs/state-machine/src/rollouts/trust.ts
tests:
  - libs/state-machine/src/rollouts/execute
  - libs/state-machine/src/rollouts/rollouts
  - libs/state-machine/src/rollouts/start
  - libs/state-machine/src/rollouts/transitions
  - libs/state-machine/src/rollouts/trust
accepted:
  libs/state-machine/src/rollouts/start.ts:
    - speed: It pauses at other times, or never. An entry shows nothing until its end in either case.
      mutants:
        - context.pace.isDue(candidate.size + participants.length) → true
        - context.pace.isDue(candidate.size + participants.length) → false
        - candidate.size + participants.length → candidate.size - participants.length (2)
        - context.pace.isDue() → true
        - context.pace.isDue() → false
  libs/state-machine/src/rollouts/trust.ts:
    - equivalent: Only narrows the type. A reader that closes is removed from its participant.
      mutants:
        - '[] → ["Stryker was here"]'
