sources:
  - apps/sdk/src/config/live/applied-value.ts
  - apps/sdk/src/config/live/config-feed.ts
  - apps/sdk/src/config/live/live-value.ts
  - apps/sdk/src/watch/cluster-contact.ts
tests:
  - apps/sdk/src/config/live/config-feed
  - apps/sdk/src/config/live/live-value
  - apps/sdk/src/watch/cluster-contact
accepted:
  apps/sdk/src/config/live/config-feed.ts:
    - equivalent: Equal epochs take the other branch.
      mutants:
        - one.historyEpoch > other.historyEpoch → one.historyEpoch >= other.historyEpoch
    - equivalent: Keys differ, and any fixed order gives equal settings an equal text.
      mutants:
        - a.key < b.key → a.key <= b.key
        - a.key < b.key → a.key >= b.key
    - equivalent: Only narrows the type. This source skips no part.
      mutants:
        - change === null → false
  apps/sdk/src/config/live/live-value.ts:
    - equivalent: Only narrows the type. Each step has judged settings before, and an overlay has a candidate.
      mutants:
        - this.#judged?.reason → this.#judged.reason
        - this.#judged?.content → this.#judged.content
        - suspect?.fail → suspect.fail
        - this.#judged !== null → true
        - this.#judged !== null → true (2)
        - this.#judged === null → false (2)
