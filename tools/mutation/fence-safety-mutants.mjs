const FENCING = 'apps/sdk/src/fencing';
const NEST = 'apps/sdk/src/nest/locks';
const only = (file, name) => [`test/e2e/fencing/${file}.test.ts`, `--testNamePattern=${name}`];
const fix = (words) => ({ release: '2.0.0', fix: words });

/** Each of these fixes corrected a guess of the argument that `:id` means. The refusal of that form has replaced them. */
const NAME_FIXES = [
  { release: '0.3.0', fix: 'in a lock name reads a destructured' },
  { release: '0.4.0', fix: 'follows a parameter that a build has renamed or moved' },
  { release: '0.5.0', fix: 'find a property that has its own pattern' },
];

/** Mistakes that let a fence or `@Locked` report success for work that had no protection. */
export const FENCE_SAFETY_MUTANTS = [
  ...NAME_FIXES.map((undoes) => ({
    id: `lock-name-takes-parameter-${undoes.release}`,
    breaks: 'a lock name that names a parameter is accepted',
    file: `${NEST}/name-template.ts`,
    find: '!POSITION.test(path)',
    replace: 'false',
    tests: [`${NEST}/name-template.test.ts`, '--testNamePattern=the name of a parameter'],
    undoes,
  })),
  {
    id: 'fence-takes-callback-without-parameter',
    breaks: 'a callback writes through the pool, outside the fenced transaction',
    file: `${FENCING}/fenced-transaction.ts`,
    find: 'write.length === 0',
    replace: 'false',
    tests: only('fenced-write.isolated', 'declares no parameter'),
  },
  {
    id: 'fence-begins-on-wrapped-pool',
    breaks: 'BEGIN goes to a pool that an object hides',
    file: `${FENCING}/connections.ts`,
    find: "if (status === 'I' || status === 'T') throw unknownObject();",
    replace: '',
    tests: only('fenced-write.isolated', 'an object of the application'),
    undoes: fix('refuses a wrapped pool'),
  },
  {
    id: 'fence-commits-callers-transaction',
    breaks: "a pg client's open transaction is committed half way",
    file: `${FENCING}/connections.ts`,
    find: 'if (await isOpen()) return join(sql);',
    replace: '',
    tests: only('fenced-write.isolated', 'leaves the transaction of its caller'),
    undoes: fix("no longer commits its caller's open transaction"),
  },
];
