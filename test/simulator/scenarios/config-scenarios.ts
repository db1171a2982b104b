import type { ClientRequest } from '@latchkey/contracts';
import { bytesOf, textOf } from '../clients/text-bytes.js';
import type { ScenarioRun } from './scenario-run.js';

const namespaceOf = (run: ScenarioRun): string => run.name.replaceAll('/', '-');

const valuesAt = (run: ScenarioRun, revision: number): string[] =>
  run.state.range(`config/${namespaceOf(run)}/`, revision).map(({ value }) => textOf(value));

/** Changes a namespace twice and rolls it back, while other scenarios compact. */
export async function rollBackConfig(run: ScenarioRun): Promise<void> {
  const namespace = namespaceOf(run);
  const changes = ['a', 'b'].map((key) => ({ key, value: bytesOf('1'), ifRevision: 0 }));
  const first = await run.call({ op: 'configChange', namespace, changes });
  run.checkEqual('before a change', valuesAt(run, first.revision - 1), []);
  const content = bytesOf('{"b": 2, "c": 3}');
  const second = await run.call({ op: 'configImport', namespace, content, format: 'json', prune: true });
  run.checkEqual('after an import', valuesAt(run, second.revision), ['2', '3']);
  const diff = await run.call({ op: 'configDiff', namespace, fromRevision: first.revision });
  run.checkEqual('a diff', diff.changes, second.changes);
  const rollbacks = await run.repeat({ op: 'configRollback', namespace, toRevision: first.revision }, run.name);
  for (const { revision } of rollbacks) run.checkEqual('before a rollback', valuesAt(run, revision - 1), ['2', '3']);
  run.checkEqual('an export', (await run.call({ op: 'configExport', namespace, format: 'env' })).text, 'A=1\nB=1\n');
  run.checkEqual('a retention', (await run.call({ op: 'configRetention', namespace, versions: 2 })).purged, 2);
  run.checkEqual('a purge', (await run.call({ op: 'configPurge', namespace })).purged, 4);
}

/** An object is written over one of its fields: planned, refused as strict, and then with `replace`. */
export async function replaceObject(run: ScenarioRun): Promise<void> {
  const namespace = namespaceOf(run);
  await run.call({ op: 'configSync', namespace, fileName: 'a.yaml', format: 'yaml', content: bytesOf('a: {b: 1}') });
  const write = { key: 'a', value: bytesOf('{"b":2}') };
  const request = { op: 'configApply', namespace, changes: [write] } as const;
  const { warnings = [] } = await run.call({ ...request, dryRun: true, check: true });
  run.checkEqual('the warnings of a plan', warnings.filter(({ code }) => code === 'SHADOWED').length, 1);
  run.checkEqual('a strict write', await run.attempt({ ...request, strict: true }, 'STRICT_REFUSED'), null);
  const { revision } = await run.call({ ...request, changes: [{ ...write, replace: true }], strict: true });
  run.checkEqual('around a replacement', [valuesAt(run, revision - 1), valuesAt(run, revision)], [['1'], ['{"b":2}']]);
}

/** A sync of two files races with a hand edit on another node. It is stored whole or not at all, and the edit is never lost. */
export async function raceSync(run: ScenarioRun): Promise<void> {
  const namespace = namespaceOf(run);
  const planned = async (value: number): Promise<ClientRequest<'configFolderSync'>> => {
    const content = bytesOf(`a: ${value}`);
    const files = [namespace, `${namespace}.later`].map((each) => ({
      namespace: each,
      fileName: 'a.yaml',
      format: 'yaml' as const,
      content,
    }));
    const { basis } = await run.call({ op: 'configFolderPlan', files, source: 'git', check: true });
    return { op: 'configFolderSync', files, source: 'git', basis };
  };
  const bothAt = (revision: number): string[] => [
    ...valuesAt(run, revision),
    ...run.state.range(`config/${namespace}.later/`, revision).map(({ value }) => textOf(value)),
  ];
  const first = await run.call(await planned(1));
  run.checkEqual('around a sync', [bothAt(first.revision - 1), bothAt(first.revision)], [[], ['1', '1']]);
  const [synced, edited] = await Promise.all([
    run.attempt(await planned(2), 'REVISION_MISMATCH'),
    run.call({ op: 'configChange', namespace, changes: [{ key: 'a', value: bytesOf('9') }] }),
  ]);
  const last = Math.max(synced?.revision ?? 0, edited.revision);
  run.checkEqual('after a sync and an edit', bothAt(last), ['9', synced === null ? '1' : '2']);
}

/** An undo and a write of the same key race on different nodes. The write is never lost. */
export async function raceUndo(run: ScenarioRun): Promise<void> {
  const namespace = namespaceOf(run);
  const change = (value: string, ...keys: string[]): Promise<{ readonly revision: number }> =>
    run.call({ op: 'configChange', namespace, changes: keys.map((key) => ({ key, value: bytesOf(value) })) });
  await change('1', 'a', 'b');
  const { revision } = await change('2', 'a', 'b');
  const { undone } = await run.call({ op: 'configUndo', namespace, dryRun: true });
  run.checkEqual('the last change', undone.revision, revision);
  const [undo, write] = await Promise.all([
    run.attempt({ op: 'configUndo', namespace, revision }, 'REVISION_MISMATCH'),
    change('3', 'a'),
  ]);
  const last = Math.max(write.revision, undo?.revision ?? 0);
  run.checkEqual('after an undo', valuesAt(run, last), ['3', undo === null ? '2' : '1']);
}

/** A schema and a value that breaks it race on different nodes. At most one of them may be committed. */
export async function raceSchema(run: ScenarioRun): Promise<void> {
  const namespace = namespaceOf(run);
  const put = { op: 'put', key: `config/${namespace}/max`, value: bytesOf('"many"') } as const;
  const write = async (): Promise<unknown> => {
    // Each round trip moves the write to a later step of the schema's activation.
    while (run.random.chance(0.7)) await run.wire.send({ op: 'get', key: put.key }).response;
    return run.wire.sendWithKey(put, run.name);
  };
  const schema = { prefix: '', schema: bytesOf('{"type":"integer"}') };
  const [set] = await Promise.all([
    run.attempt({ op: 'configSetSchema', namespace, ...schema }, 'SCHEMA_VIOLATION'),
    write(),
  ]);
  run.checkEqual('the value exists', run.state.get(put.key) !== null, set === null);
  run.checkEqual(
    'the schemas',
    (await run.call({ op: 'configSchemas', namespace })).schemas,
    set === null ? [] : [schema],
  );
}
