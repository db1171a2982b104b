sources:
  - libs/node-service/src/standby/election.ts
  - libs/node-service/src/standby/heartbeat.ts
  - libs/node-service/src/standby/roster-watch.ts
  - libs/node-service/src/standby/takeover-load.ts
tests:
  - libs/node-service/src/standby/
accepted:
  libs/node-service/src/standby/election.ts:
    - equivalent: A text has no state, so it is skipped.
      mutants:
        - '[] → ["Stryker was here"]'
    - equivalent: Only narrows the type. Only an offer can be due, and an active process has a candidacy.
      mutants:
        - stance.type === 'offer' → true
        - this.current?.id → this.current.id (2)
  libs/node-service/src/standby/heartbeat.ts:
    - equivalent: Each beat resets it first.
      mutants:
        - false → true (5)
    - equivalent: Only narrows the type. A beat has set the timer, and each listed process has a pulse.
      mutants:
        - this.cutOffTimer?.cancel → this.cutOffTimer.cancel (2)
  libs/node-service/src/standby/roster-watch.ts:
    - equivalent: Only narrows the type. A beat has set the timer, and each listed process has a pulse.
      mutants:
        - this.pulses.get(id)?.wasPaused → this.pulses.get(id).wasPaused
        - this.pulses.get(id)?.hasAdvanced → this.pulses.get(id).hasAdvanced
        - pulse !== undefined → true
    - equivalent: Undefined is false here, and no process has that address.
      mutants:
        - () => false → () => undefined
        - '[] → ["Stryker was here"] (2)'
    - equivalent: The pulse of no owner is never looked up.
      mutants:
        - view.owner !== null → true
