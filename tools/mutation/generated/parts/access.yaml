sources:
  - libs/state-machine/src/auth/auth-changes.ts
  - libs/state-machine/src/auth/auth-state.ts
  - libs/state-machine/src/auth/authorize.ts
  - libs/state-machine/src/auth/last-admin.ts
  - libs/state-machine/src/auth/needs.ts
  - libs/state-machine/src/auth/parent-queues.ts
  - libs/state-machine/src/auth/permissions.ts
  - libs/node-service/src/auth/access-changes.ts
  - libs/node-service/src/auth/access-control.ts
  - libs/node-service/src/auth/configured-tokens.ts
  - libs/node-service/src/auth/principal.ts
tests:
  - libs/node-service/src/assembly/attach-access
  - libs/state-machine/src/auth/
  - libs/node-service/src/auth/
accepted:
  libs/node-service/src/auth/access-control.ts:
    - speed: A shortcut. The general path gives the same result while authentication is off.
      mutants:
        - '!this.isEnabled && this.parts.node.hasCaughtUp → false'
    - equivalent: Only narrows the type. One command has one outcome.
      mutants:
        - outcomes[0]?.type → outcomes[0].type
  libs/state-machine/src/auth/auth-changes.ts:
    - equivalent: A text is neither a grant for administrators nor a credential, so it is skipped.
      mutants:
        - '[] → ["Stryker was here"] (3)'
    - speed: It also stores the unchanged credentials again.
      mutants:
        - stored.roles.includes(name) → true
  libs/state-machine/src/auth/auth-state.ts:
    - equivalent: Only narrows the type. A credential's roles exist, and the change of a role has its grants.
      mutants:
        - '[] → ["Stryker was here"] (2)'
    - speed: Only writes the same row again.
      mutants:
        - this.issuerOf(identity) !== issuer → true
    - speed: Only a cache.
      mutants:
        - this.#permissionsByRoles.set(roleList, permissions); → ;
        - this.#actors.set(credential, actor); → ;
  libs/state-machine/src/auth/last-admin.ts:
    - equivalent: Only narrows the type. A credential's roles exist, and the change of a role has its grants.
      mutants:
        - '[] → ["Stryker was here"]'
  libs/state-machine/src/auth/authorize.ts:
    - equivalent: Any other need has no lease id, which no lease has.
      mutants:
        - need.permission === 'lease' → true
  libs/state-machine/src/auth/parent-queues.ts:
    - equivalent: The greedy group begins at the start in any case.
      mutants:
        - /^(.+\/)([^/]+)\*$/s → /(.+\/)([^/]+)\*$/s
    - equivalent: The characters of the prefix itself pass both checks.
      mutants:
        - prefix.length + 1 → prefix.length - 1
    - equivalent: The prefix of a queue has an end, and so has any range within it.
      mutants:
        - limit !== null → true
        - end === null → false
    - equivalent: The text has no liveness, and is not in a place that is read.
      mutants:
        - '[] → ["Stryker was here"] (2)'
  libs/state-machine/src/auth/permissions.ts:
    - equivalent: Ranges with the same start are joined in either order.
      mutants:
        - a.start < b.start → a.start <= b.start
    - equivalent: The later ranges start at `locks0` or beyond, and no such text compares above null.
      mutants:
        - last?.end === null → false
    - equivalent: An equal end is replaced by itself.
      mutants:
        - end > last.end → end >= last.end
  libs/node-service/src/auth/configured-tokens.ts:
    - equivalent: The text has no liveness, and is not in a place that is read.
      mutants:
        - '[] → ["Stryker was here"] (2)'
    - equivalent: Only narrows the type. One command has one outcome.
      mutants:
        - outcomes[0]?.type → outcomes[0].type
  libs/node-service/src/auth/access-changes.ts:
    - speed: Only sets the timer again for the same expiry.
      mutants:
        - expiresAtMs >= this.nextMs → expiresAtMs > this.nextMs
