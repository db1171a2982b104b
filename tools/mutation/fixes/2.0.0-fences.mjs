/** Undo the fixes of fences and of `@Locked` in transactions. Their tests need Postgres. */
export const FIXES_2_0_FENCES = [
  {
    id: 'fence-outlives-hold',
    breaks: 'a hung transaction keeps the row after its hold',
    file: 'apps/sdk/src/fencing/fenced-transaction.ts',
    find: 'unlessAborted(write(lend(connection.client, loan)), ended)',
    replace: 'write(lend(connection.client, loan))',
    tests: ['test/e2e/fencing/lock-fence.test.ts', '--testNamePattern=twelve later callers'],
    undoes: {
      release: '2.0.0',
      fix: 'ends with its hold',
    },
  },
  {
    id: 'fence-waits-for-ever',
    breaks: "a check waits for the fence's row without a limit",
    file: 'apps/sdk/src/fencing/fence-check.ts',
    find: 'limitedFenceSql(hold) : RAISE_FENCE_SQL',
    replace: 'RAISE_FENCE_SQL : RAISE_FENCE_SQL',
    tests: ['test/e2e/fencing/fence-check.isolated.test.ts', '--testNamePattern=the wait for the row'],
    undoes: {
      release: '2.0.0',
      fix: 'waits for the row',
    },
  },
  {
    id: 'fence-passes-outside-transaction',
    breaks: 'guardFence passes where it protects nothing',
    file: 'apps/sdk/src/fencing/transaction-state.ts',
    find: "if (id === 'none') throw noTransaction();",
    replace: '',
    tests: ['test/e2e/fencing/fence-check.isolated.test.ts', '--testNamePattern=whatever hides the pool'],
    undoes: {
      release: '2.0.0',
      fix: 'refused outside a transaction',
    },
  },
  {
    id: 'fence-sql-passes-outside-transaction',
    breaks: 'fenceSql passes where it protects nothing',
    file: 'apps/sdk/src/fencing/fence-sql.ts',
    find: 'IF SQLERRM <> in_block THEN',
    replace: 'IF false THEN',
    tests: ['test/e2e/fencing/fence-check.isolated.test.ts', '--testNamePattern=fenceSql is refused'],
    undoes: {
      release: '2.0.0',
      fix: 'refused outside a transaction',
    },
  },
  {
    id: 'fence-commits-for-caller',
    breaks: "fencedWrite commits its caller's transaction",
    file: 'apps/sdk/src/fencing/connections.ts',
    find: 'isNested || (await isOpen())',
    replace: 'isNested',
    tests: ['test/e2e/fencing/fenced-write.isolated.test.ts', '--testNamePattern=leaves the transaction of its caller'],
    undoes: {
      release: '2.0.0',
      fix: 'commit its caller',
    },
  },
  {
    id: 'locked-ends-before-commit',
    breaks: 'the next holder reads before the commit',
    file: 'apps/sdk/src/nest/locks/outlast.ts',
    find: 'if (open.length === 0) return outcome;',
    replace: 'return outcome;',
    tests: ['test/e2e/fencing/locked-commit.test.ts', '--testNamePattern=keeps the lock until its rollback'],
    undoes: {
      release: '2.0.0',
      fix: 'keeps its lock until the commit',
    },
  },
  {
    id: 'pg-commits-without-lock',
    breaks: 'the COMMIT of a pg client resolves after its lock was lost',
    file: 'apps/sdk/src/nest/locks/commit-guard.ts',
    find: 'if (isGuarding) assertHeld();',
    replace: '',
    tests: ['test/e2e/fencing/locked-commit.test.ts', '--testNamePattern=rejects the COMMIT'],
    undoes: {
      release: '2.0.0',
      fix: 'keeps its lock until the commit',
    },
  },
];
