import { atOnce } from '@latchkey/scheduler/steps';
import type { Command } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { LocalLog } from '../../leases/lessor/test-support/local-log.js';
import { changeCommandOf } from '../settings/config-command.js';
import type { Compared } from './compare-file.js';
import { LastPlan } from './last-plan.js';

const FILE = { namespace: 'app', fileName: 'a.json', format: 'json', content: Buffer.from('{}') } as const;
const REQUEST = { files: [FILE], source: 'git' };
const CONNECTION = {};

const edit = (namespace: string, key: string, value: string | null = '1'): Command =>
  changeCommandOf({ namespace, changes: [{ key, value: value === null ? null : Buffer.from(value) }] });

const emptySync = (serial: number): Command => ({
  ...changeCommandOf({ namespace: 'app', changes: [] }),
  type: 'syncCommit',
  source: 'other',
  formerSource: 'other',
  namespaces: [{ prefix: 'config/app/', fileName: 'b.json', comment: '', serial, marks: [] }],
  layers: [],
  checkedRevision: 4,
  rollout: null,
});

function planned(serial = 0) {
  const log = new LocalLog();
  for (const command of [
    edit('app', 'a'),
    edit('app', 'a', '2'),
    edit('app', 'z'),
    ...(serial > 0 ? [emptySync(0)] : []),
  ])
    log.apply([command]);
  const compared = {
    request: FILE,
    revision: log.machine.revision,
    bases: { head: { serial } },
  } as unknown as Compared;
  const [last, files] = [new LastPlan<{ readonly compared: Compared }>(), [{ compared }]];
  const schemaRevision = log.machine.configSchemas.revision;
  last.keep(CONNECTION, { request: REQUEST, schemaRevision, files });
  const isTaken = (request: object = {}, connection = CONNECTION): boolean =>
    atOnce(last.take(connection, { ...REQUEST, ...request }, log.machine)) === files;
  return { log, last, files, schemaRevision, isTaken };
}

it.each<[string, Command[], boolean]>([
  ['nothing', [], true],
  ['a write elsewhere', [edit('other', 'a')], true],
  ['a write', [edit('app', 'a', '3')], false],
  ['a deletion and a purge', [edit('app', 'z', null), { type: 'configPurge', prefix: 'config/app/', name: '' }], false],
  ['a sync without a revision', [emptySync(0)], false],
])('after %s, a sync reuses its plan only if that still holds', (_name, meanwhile, expected) => {
  const { log, isTaken } = planned();
  for (const command of meanwhile) log.apply([command]);
  expect([isTaken(), isTaken()]).toEqual([expected, false]);
});

it('reuses a plan only for the same request, connection and schemas, and keeps only the last', () => {
  const requests = [
    { source: 'other' },
    { files: [{ ...FILE, content: Buffer.from('[]') }] },
    { files: [{ ...FILE, schema: Buffer.from('{}') }] },
  ];
  expect([
    planned(1).isTaken(),
    planned().isTaken({}, {}),
    ...requests.map((request) => planned().isTaken(request)),
  ]).toEqual([true, false, false, false, false]);
  for (const connection of [CONNECTION, {}]) {
    const { last, files, schemaRevision, isTaken } = planned();
    last.keep(connection, { request: REQUEST, schemaRevision: schemaRevision + 1, files });
    expect(isTaken()).toBe(false);
  }
});
