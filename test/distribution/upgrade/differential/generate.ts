// Programs from seeds. `scope.ts` has the functions that they call.
import { Alphabet, FORMATS } from './alphabet.js';
import { Call } from './call.js';

const CALLS_PER_PROGRAM = 14;
const ROLLOUT = { stages: [], ifRunning: true };
const SCHEMAS = [null, { type: 'object' }, { required: ['password'] }, { minLength: 8 }];
const LOCKS = ['a', 'b'];

type Maker = (from: Alphabet, namespace: string, key: string) => Call;

const past = (from: Alphabet): Call => new Call('revisionAgo', from.below(5));
const reveal = (from: Alphabet): object => from.some({ reveal: true }, 3);
const condition = (from: Alphabet, key: string): object =>
  from.some({ ifRevision: from.pick([0, 0, new Call('revisionOf', key)]) });
const context = (from: Alphabet): object => ({
  ...from.some({ strict: true }, 5),
  ...from.some({ author: 'ci', comment: 'why' }, 10),
  ...from.some({ ifLockHeld: new Call('lastLock') }, 25),
});
const review = (from: Alphabet): object => ({
  ...context(from),
  ...from.pick([{}, {}, {}, {}, {}, { dryRun: true }, { dryRun: true, check: true }, { rollout: ROLLOUT }]),
});
const importOptions = (from: Alphabet, format: string): object => ({
  ...from.pick([{ format }, { fileName: `settings.${format}` }]),
  ...from.some({ prune: true, depth: from.pick([1, 1, 2]) }, 3),
  ...from.some({ secret: true, prefix: from.prefix(), ...(format === 'yaml' && { documents: [1] }) }, 10),
  ...review(from),
});
const setOptions = (from: Alphabet, namespace: string, key: string): object => ({
  ...from.some({ secret: from.below(3) > 0, replace: true }, 5),
  ...condition(from, `config/${namespace}/${key}`),
});
const writes = (from: Alphabet, namespace: string): readonly object[] =>
  from
    .someKeys()
    .map((key) =>
      from.below(6) === 0
        ? { key, delete: true }
        : { key, value: from.value(key), ...setOptions(from, namespace, key) },
    );

const set: Maker = (from, namespace, key) =>
  new Call(`${namespace}.set`, key, from.value(key), { ...setOptions(from, namespace, key), ...context(from) });
const setSecret: Maker = (from, namespace) => {
  const key = from.leaf();
  return new Call(`${namespace}.set`, key, from.value(key), { secret: true });
};

const WRITES: readonly Maker[] = [
  set,
  set,
  setSecret,
  (from, namespace, key) =>
    new Call(`${namespace}.delete`, key, { ...condition(from, `config/${namespace}/${key}`), ...context(from) }),
  (from, namespace) => new Call(`${namespace}.${from.pick(['apply', 'plan'])}`, writes(from, namespace), context(from)),
  (from, namespace) => new Call(`${namespace}.rollout`, writes(from, namespace), { ...ROLLOUT, ...context(from) }),
];

const FILES: readonly Maker[] = [
  (from, namespace) => {
    const format = from.pick(FORMATS);
    return new Call(`${namespace}.import`, from.file(format), importOptions(from, format));
  },
  (from, namespace) => {
    const format = from.pick(FORMATS);
    const exported = new Call(`${from.namespace()}.export`, { format, ...reveal(from) });
    return new Call(`${namespace}.import`, exported, importOptions(from, format));
  },
];

const diff: Maker = (from, namespace) =>
  new Call(`${namespace}.diff`, {
    fromRevision: past(from),
    ...from.some({ toRevision: past(from), prefix: from.prefix(), reveal: true }),
  });

const READS: readonly Maker[] = [
  diff,
  diff,
  (from, namespace, key) => new Call(`${from.pick([namespace, 'layers'])}.get`, key, reveal(from)),
  (from, namespace) => new Call(`${from.pick([namespace, 'layers'])}.getAll`, from.prefix(), reveal(from)),
  (from, namespace, key) => new Call(`${namespace}.history`, key, reveal(from)),
  (from, namespace) =>
    new Call(`${namespace}.export`, {
      ...from.pick([...FORMATS.map((format) => ({ format })), { format: 'env', names: 'stored' }]),
      ...from.some({ prefix: from.prefix(), reveal: true }),
    }),
];

const UPKEEP: readonly Maker[] = [
  (from, namespace, key) => new Call(`${namespace}.rollback`, key, { toRevision: past(from), ...context(from) }),
  (from, namespace) =>
    new Call(`${namespace}.rollbackAll`, {
      toRevision: past(from),
      ...from.some({ prefix: from.prefix() }),
      ...review(from),
    }),
  (from, namespace, key) =>
    new Call(`${namespace}.undo`, { ...from.some({ key, revision: past(from) }), ...review(from) }),
  (from, namespace, key) => new Call(`${namespace}.purgeHistory`, ...from.pick([[key], []])),
  (from, namespace) => new Call(`${namespace}.setRetention`, { versions: 1 + from.below(3) }),
  (from, namespace, key) => new Call(`${namespace}.setSchema`, key, from.pick(SCHEMAS)),
];

const keyCall: Maker = (from, namespace, name) => {
  const folder = from.pick(['keys/', `config/${namespace}/`]);
  const [key, range] = [new Call('own', folder + name), { prefix: new Call('own', folder + from.prefix()) }];
  const value = JSON.stringify(from.value(name));
  const options = { ...condition(from, folder + name), ...from.some({ previous: true }) };
  const branch = (): Call[] => [
    from.below(3) > 0 ? new Call('operation.put', key, value) : new Call('operation.delete', key),
    new Call('operation.range', range),
  ];
  const [field, test] = [from.pick(['version', 'createRevision']), from.pick(['equals', 'greaterThan', 'lessThan'])];
  return from.pick([
    new Call('kv.put', key, value, options),
    new Call('kv.put', key, value, from.some({ lease: new Call('lease') }, 2)),
    new Call('kv.get', key, from.some({ revision: past(from) }, 2)),
    new Call('kv.range', range, from.some({ revision: past(from), limit: 1, keysOnly: true })),
    new Call('kv.delete', from.pick([key, range]), options),
    new Call('txn', new Call('compare', key, field, test, from.below(2)), branch(), branch()),
  ]);
};

const lockCall: Maker = (from) => {
  const [client, name] = [from.below(2), from.pick(LOCKS)];
  const kind = from.pick(['lock', 'lock', 'read', 'write', 'semaphore', 'lockAll']);
  const options = from.some({ owner: 'job', waitMs: 0, ...(kind === 'semaphore' && { weight: 2 }) });
  const take = new Call('take', client, kind, name, options);
  return from.pick([take, take, take, new Call('release', from.below(3)), new Call('inspectLock', name)]);
};

const httpCall: Maker = (from, namespace, key) => {
  const format = from.pick(FORMATS);
  const http = (method: string, path: string, request: object): Call =>
    new Call('http', method, `config/${namespace}/${path}`, request);
  const headers = from.some({ 'if-none-match': '*' }, 3);
  const options = from.some({ prune: true, strict: true, depth: 1, dryRun: true });
  return from.pick([
    http('PUT', key, { body: { value: from.value(key), ...from.some({ secret: true, strict: true }) }, headers }),
    http('DELETE', key, {}),
    http('GET', from.pick([key, `${key}/history`, '-/export']), { query: reveal(from) }),
    http('GET', '-/diff', { query: { from: past(from), ...reveal(from) } }),
    http('POST', from.pick(['-/changes', '-/plan']), { body: { changes: writes(from, namespace) } }),
    http('POST', '-/import', { body: { content: from.file(format), format, ...options } }),
  ]);
};

const cliCall: Maker = (from, namespace, key) => {
  const format = from.pick(FORMATS);
  const [whole, path] = [new Call('own', namespace), new Call('own', `${namespace}/${key}`)];
  const flags = (...all: readonly string[]): string[] => all.filter(() => from.below(4) === 0);
  const file = [new Call('file', from.file(format)), `--format=${format}`];
  const words = from.pick([
    ['set', path, JSON.stringify(from.value(key)), ...flags('--secret', '--strict', '--if-revision=0', '--dry-run')],
    ['import', whole, ...file, ...flags('--prune', '--strict', '--depth=1', '--dry-run')],
    [from.pick(['get', 'history']), path, ...flags('--reveal')],
    [from.pick(['list', 'export']), whole, ...flags('--reveal')],
    ['diff', whole, '--from', past(from), ...flags('--reveal')],
    ['diff', new Call('own', 'base'), '--with', new Call('own', 'app'), ...flags('--reveal')],
    [from.pick(['delete', 'purge', 'undo']), path],
  ]);
  return new Call('cli', 'config', ...words, ...from.pick([[], ['--json']]));
};

const SETTINGS = [WRITES, WRITES, FILES, FILES, READS, READS, UPKEEP];
/** Each program leans to some kinds of call. An even mix would seldom have two calls that bear on each other. */
const MIXES: readonly (readonly (readonly Maker[])[])[] = [
  SETTINGS,
  [FILES, FILES, [diff]],
  [...SETTINGS, [keyCall], [lockCall], [httpCall], [cliCall]],
  [WRITES, [httpCall], [cliCall]],
  [WRITES, [keyCall], [keyCall], [lockCall], [lockCall]],
];

export function generate(seed: number): readonly Call[] {
  const from = new Alphabet(seed);
  const mix = from.pick(MIXES);
  // Plain values come first, as in a namespace whose secrets were added later.
  const start = ['app', 'base'].flatMap((namespace) => [
    new Call(
      `${namespace}.apply`,
      from.someKeys().map((key) => ({ key, value: from.value(key) })),
    ),
    setSecret(from, namespace, from.key()),
  ]);
  const next = (): Call => from.pick(from.pick(mix))(from, from.namespace(), from.key());
  return [...start.filter(() => from.below(8) > 0), ...Array.from({ length: CALLS_PER_PROGRAM }, next)];
}
