sources:
  - libs/replica/src/proposals/forwarded-proposals.ts
  - libs/replica/src/proposals/own-proposals.ts
  - libs/replica/src/proposals/pending-proposals.ts
  - libs/replica/src/proposals/proposal-intake.ts
  - libs/replica/src/proposals/repeats.ts
  - libs/replica/src/proposals/seen-sequences.ts
tests:
  - libs/replica/src/proposals/
accepted:
  libs/replica/src/proposals/forwarded-proposals.ts:
    - speed: A shortcut. Without refusals, the loop sends nothing.
      mutants:
        - this.refused.size === 0 → false
  libs/replica/src/proposals/own-proposals.ts:
    - equivalent: Only narrows the type. A proposal that was sent, or is refused, has a route.
      mutants:
        - route === null → false
        - proposal.route?.term → proposal.route.term
        - proposal.route?.term → proposal.route.term (2)
        - route?.leaderId → route.leaderId
        - '{ term: null } → {}'
        - term !== null → true
    - speed: A shortcut. The loop compares each proposal's term again.
      mutants:
        - term <= this.earliestOpenTerm → false
        - term <= this.earliestOpenTerm → term < this.earliestOpenTerm
    - equivalent: It removes no elements.
      mutants:
        - overdue > 0 → true
        - overdue > 0 → overdue >= 0
  libs/replica/src/proposals/pending-proposals.ts:
    - speed: A shortcut. The loop compares each proposal's deadline again.
      mutants:
        - nowMs < this.deadlineBoundMs → false
  libs/replica/src/proposals/proposal-intake.ts:
    - equivalent: Each batch replaces them before the core responds.
      mutants:
        - '[] → ["Stryker was here"]'
        - '[] → ["Stryker was here"] (2)'
  libs/replica/src/proposals/repeats.ts:
    - speed: Only frees memory sooner. The applied entries are dropped again before each use.
      mutants:
        - this.forgetApplied(); → ;
    - equivalent: A text has no index, so it counts as applied and is dropped.
      mutants:
        - '[] → ["Stryker was here"]'
    - equivalent: The loop's other condition ends it too, since every index is above 0.
      mutants:
        - unapplied.length > 0 → true
        - unapplied.length > 0 → unapplied.length >= 0
    - equivalent: Only narrows the type. The list is not empty.
      mutants:
        - unapplied.at(-1)?.index → unapplied.at(-1).index
        - unapplied[0]?.index → unapplied[0].index
  libs/replica/src/proposals/seen-sequences.ts:
    - equivalent: Advancing to the highest sequence clears no bit.
      mutants:
        - sequence > this.highest → sequence >= this.highest
    - equivalent: That sequence shares its bit with the highest one, so it counts as seen anyway.
      mutants:
        - sequence <= this.highest - SEEN_WINDOW_SEQUENCES → sequence < this.highest - SEEN_WINDOW_SEQUENCES
    - speed: The loop clears the same bits, one at a time.
      mutants:
        - sequence - this.highest >= SEEN_WINDOW_SEQUENCES → false
        - sequence - this.highest >= SEEN_WINDOW_SEQUENCES → sequence - this.highest > SEEN_WINDOW_SEQUENCES
    - equivalent: Only narrows the type. The list is full.
      mutants:
        - incarnations.shift()?.incarnation → incarnations.shift().incarnation
