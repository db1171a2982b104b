sources:
  - libs/state-machine/src/checkpoint/new-cluster-rows.ts
tests:
  - libs/state-machine/src/auth/auth.test
  - libs/state-machine/src/checkpoint/new-cluster-rows
  - libs/state-machine/src/locks/timed-holds.test
accepted:
  libs/state-machine/src/checkpoint/new-cluster-rows.ts:
    - speed: It also notes the keys that never had a lease, each once and for the time of the restore.
      mutants:
        - leaseId !== null || this.#keys.has(key) → true
    - equivalent: The next case changes only the cluster's row.
      mutants:
        - 'case SECTIONS.idempotencyKeys: output.push(row); return; → case SECTIONS.idempotencyKeys:'
    - equivalent: Either condition is enough to stay within the list.
      mutants:
        - at < ended.length → at <= ended.length
        - leaseId === undefined → false
