sources:
  - libs/state-machine/src/preview/
tests:
  - libs/state-machine/src/preview/
accepted:
  libs/state-machine/src/preview/command-effects.ts:
    - speed: A shortcut. Any other key is no queue entry, and its range is ignored.
      mutants:
        - key.startsWith('locks/') || key.startsWith('elections/') → true
        - '!isInQueueSpace → false'
  libs/state-machine/src/preview/lease-preview.ts:
    - speed: It may take one more step, without rows.
      mutants:
        - start < rows.length → start <= rows.length
    - equivalent: Only narrows the type. A deletion names no lease, so nothing asks for it.
      mutants:
        - '!isRecord(version) → false'
    - speed: Shortcuts. No count is below 0, no grants are waiting, and a second grant is refused.
      mutants:
        - recentCount === 0 → false
        - this.#deferredGrants.size === 0 → false
        - this.#lease(command.leaseId) === null → true
  libs/state-machine/src/preview/queue-activity.ts:
    - equivalent: A text counts as leaving a queue that does not exist.
      mutants:
        - '[] → ["Stryker was here"] (2)'
