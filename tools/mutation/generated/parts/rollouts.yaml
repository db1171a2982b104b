sources:
  - libs/state-machine/src/rollouts/canary-choice.ts
  - libs/state-machine/src/rollouts/execute.ts
  - libs/state-machine/src/rollouts/interruptions.ts
  - libs/state-machine/src/rollouts/membership.ts
  - libs/state-machine/src/rollouts/transitions.ts
  - libs/node-service/src/config/rollouts/assignments.ts
  - libs/node-service/src/config/rollouts/rollout-driver.ts
tests:
  - libs/state-machine/src/rollouts/
  - libs/node-service/src/config/rollouts/
accepted:
  libs/node-service/src/config/rollouts/assignments.ts:
    - equivalent: Only narrows the type. Without a participant there is no role.
      mutants:
        - participant === undefined → false (2)
    - equivalent: The added text names no reader, so it asks nothing.
      mutants:
        - '[] → ["Stryker was here"]'
    - equivalent: Only narrows the type. A participant's roll-out runs.
      mutants:
        - running?.candidate → running.candidate
  libs/node-service/src/config/rollouts/rollout-driver.ts:
    - speed: It also notes when the other instances accepted. Only a newcomer can count as exited.
      mutants:
        - joinNumber > 0 → true (2)
        - joinNumber > 0 → joinNumber >= 0 (2)
    - equivalent: Only narrows the type. No report is never late enough, and a stopped driver ends no phase.
      mutants:
        - healthyAtMs !== undefined → true
        - leaderTerm === null → false
  libs/state-machine/src/rollouts/canary-choice.ts:
    - equivalent: The added text is no label. Only a plan that asks for its first two letters could tell.
      mutants:
        - '[] → ["Stryker was here"]'
    - equivalent: Only narrows the type. The readers of a participant exist.
      mutants:
        - state.readers.get(leaseId, id)?.revision → state.readers.get(leaseId, id).revision
    - equivalent: The leases of two participants differ, so there is no tie.
      mutants:
        - leaseId < otherId → leaseId <= otherId
        - newestFirst(best, entry) < 0 → newestFirst(best, entry) <= 0
        - (rankOf(entry) - rankOf(known) || newestFirst(entry, known)) < 0 → (rankOf(entry) - rankOf(known) || newestFirst(entry, known)) <= 0
    - speed: A shortcut. The comparison of the ranks skips the same participant.
      mutants:
        - isBehindBest && bestRank === 0 → false
  libs/state-machine/src/rollouts/execute.ts:
    - equivalent: The added text is not the prefix of a namespace.
      mutants:
        - '[] → ["Stryker was here"]'
    - equivalent: Only narrows the type. A participant has a roll-out, a report has no answer's fields, a running phase awaits a state, and the roll-out was found.
      mutants:
        - running === undefined → false
        - command.type === 'rolloutAnswer' → true
        - state === undefined → false
        - rollouts.all.get(id)?.phase → rollouts.all.get(id).phase
  libs/state-machine/src/rollouts/interruptions.ts:
    - speed: It pauses at other times, or never. An entry shows nothing until its end in either case.
      mutants:
        - context.pace.isDue() → true
        - context.pace.isDue() → false
        - context.pace.isDue(1 + running.participants.size) → true
        - context.pace.isDue(1 + running.participants.size) → false
        - 1 + running.participants.size → 1 - running.participants.size
    - equivalent: Only narrows the type. No other outcome of a schema has a count, and no other change of settings has these steps.
      mutants:
        - outcome.type === 'configChanged' → true
        - command.type === 'configSchema' → true
    - speed: A shortcut. The event of a put has aborted the roll-out already, and the other searches find nothing.
      mutants:
        - value === null → true
        - contains(rollout.prefix) || range.start.startsWith(rollout.prefix) → true
        - '!key.startsWith(CONFIG_PREFIX) → false'
    - equivalent: The added text is no key of the candidate. Only a setting of that very name could tell.
      mutants:
        - '[] → ["Stryker was here"]'
  libs/state-machine/src/rollouts/membership.ts:
    - equivalent: Only narrows the type. There is no canary before the first stage, and both callers pass a participant.
      mutants:
        - present !== undefined → true
        - participant?.state → participant.state
  libs/state-machine/src/rollouts/transitions.ts:
    - equivalent: Only narrows the type. Whatever is audited has the prefix of a namespace.
      mutants:
        - SETTING_KEY.exec(prefix)?.[1] → SETTING_KEY.exec(prefix)[1]
    - speed: It pauses at other times, or adds an empty batch. An entry shows nothing until its end in either case.
      mutants:
        - first < entries.length → first <= entries.length
        - 'pace.isDue(first === 0 ? entries.length : some.length) → true'
        - 'pace.isDue(first === 0 ? entries.length : some.length) → false'
        - first === 0 → true
        - first === 0 → false
        - first === 0 → first !== 0
    - speed: The untried identities are also found before a next stage, which does not use them.
      mutants:
        - next === undefined → true
    - equivalent: No schema covers a key outside the settings.
      mutants:
        - '[] → ["Stryker was here"] (2)'
