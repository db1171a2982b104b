// The table of docs/reference/permissions.md. A request over a connection can be refused by a later check too, which would hide a weaker need.
import { OPERATIONS, type ClientRequest } from '@latchkey/contracts';
import { isSingleKey, leaseId, needsOfCommand, prefixRange, type Need } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { commandOf, isHandledBy, needsOfRequest } from './handlers.js';

type Row = readonly [request: ClientRequest, ...needs: string[]];

const lease = '00000000000000aa';
const [namespace, key, name, space, id] = ['app', 'k', 'n', 'locks', 1] as const;
const value = Buffer.from('1');
const changes = [{ key, value }];
const file = { namespace, fileName: 'app.json', format: 'json', content: value } as const;
const files = [file, { ...file, namespace: 'other' }];
const ifLockHeld = { name, fencingToken: 1 };
const [READ, WRITE, REVEAL, PLAN] = [
  'read config/app/*',
  'write config/app/*',
  'reveal config/app/*',
  'plan config/app/*',
];
const [LEASE, READ_LOCK] = [`lease ${lease}`, 'read locks/n/*'];

const KEYS: Row[] = [
  [{ op: 'get', key }, 'read k'],
  [{ op: 'history', key }, 'read k'],
  [{ op: 'range', range: { prefix: key } }, 'read k*'],
  [{ op: 'range', range: { from: 'a', to: 'z' } }, 'read a to z'],
  [{ op: 'watch', range: { prefix: key } }, 'read k*'],
  [{ op: 'unwatch', watchId: id }],
  [{ op: 'put', key, value }, 'write k'],
  [{ op: 'put', key, value, lease }, 'write k', LEASE],
  [{ op: 'put', key, value, previous: true }, 'write k', 'read k'],
  [{ op: 'put', key, value, ifRevision: 1 }, 'write k', 'read k'],
  [{ op: 'delete', range: { prefix: key } }, 'write k*'],
  [{ op: 'delete', range: { prefix: key }, previous: true }, 'write k*', 'read k*'],
  [{ op: 'delete', range: { key }, ifRevision: 1 }, 'write k', 'read k'],
  [
    {
      op: 'txn',
      compare: [{ range: { key: 'a' }, target: 'version', result: 'equal', operand: 1 }],
      success: [{ op: 'put', key: 'b', value }],
      failure: [{ op: 'txn', compare: [], success: [], failure: [{ op: 'range', range: { key: 'c' } }] }],
    },
    'read a',
    'write b',
    'read c',
  ],
  [{ op: 'compact', revision: 1 }, 'admin'],
  [{ op: 'status' }],
];

const LEASES: Row[] = [
  // Any identity meets this for an id that is not in use.
  [{ op: 'leaseGrant', ttlMs: 1_000 }, LEASE],
  [{ op: 'leaseList' }],
  [{ op: 'instanceList' }],
  ...(['leaseRevoke', 'leaseAbandon', 'leaseKeepAlive', 'leaseRetime', 'leaseInfo'] as const).map((op): Row => [
    { op, id: lease },
    LEASE,
  ]),
  [{ op: 'instanceRegister', lease, instance: { name, host: 'h', pid: 1, version: '1', labels: {} } }, LEASE],
];

const LOCKS: Row[] = [
  [{ op: 'acquire', space, name, lease }, 'lock locks/n/*', LEASE],
  [{ op: 'acquire', space: 'elections', name, lease }, 'lock elections/n/*', LEASE],
  [{ op: 'acquire', space, name, otherNames: ['m'], lease }, 'lock locks/n/*', 'lock locks/m/*', LEASE],
  [{ op: 'acquire', space, name, lease, ttlMs: 1_000, holdId: '00000000000000bb' }, 'lock locks/n/*', LEASE],
  [{ op: 'release', space, name, lease }, LEASE],
  [{ op: 'release', space, name, lease, caller: 'c' }, LEASE],
  [{ op: 'forceRelease', space, name }, 'write locks/n/*'],
  [{ op: 'lockInspect', space, name }, READ_LOCK],
  [{ op: 'lockInspect', space: 'elections', name }, 'read elections/n/*'],
  [{ op: 'lockHistory', name }, READ_LOCK],
  [{ op: 'lockList', space }],
  [{ op: 'holdReport', event: 'failed', space, names: [name], fencingToken: 1 }, 'lock locks/n/*'],
  ...(['holdInfo', 'holdRelease', 'watchHold'] as const).map((op): Row => [{ op, id: lease }, LEASE]),
  [{ op: 'watchEvictions', lease }, LEASE],
  [{ op: 'cancel', request: id }],
];

const PLANNED_CHANGES = [
  { op: 'configApply', namespace, changes },
  { op: 'configRollback', namespace, toRevision: 1 },
  { op: 'configUndo', namespace, revision: 1 },
  { op: 'configImport', namespace, format: 'json', content: value },
  { op: 'configSync', ...file },
] as const;

const SETTINGS: Row[] = [
  [{ op: 'configSet', namespace, key, value }, 'write config/app/k'],
  [{ op: 'configChange', namespace, changes }, WRITE],
  [{ op: 'configChange', namespace, changes: [{ key, value, ifRevision: 1 }] }, WRITE, READ],
  [{ op: 'configChange', namespace, changes, ifLockHeld }, WRITE, READ_LOCK],
  [{ op: 'configPurge', namespace }, WRITE],
  [{ op: 'configRetention', namespace, versions: 1 }, WRITE],
  ...PLANNED_CHANGES.flatMap((request): Row[] => [
    [request, READ, WRITE],
    [{ ...request, check: true }, READ, WRITE],
    [{ ...request, dryRun: true }, READ],
    [{ ...request, dryRun: true, check: true }, PLAN],
  ]),
  [{ ...PLANNED_CHANGES[0], ifLockHeld }, READ, WRITE, READ_LOCK],
  // The commands of these two need more, in the namespaces that change.
  [{ op: 'configFolderPlan', files }, READ, 'read config/other/*'],
  [{ op: 'configFolderSync', files, basis: { changes: '', scene: '' } }, READ, 'read config/other/*'],
  [{ op: 'configDiff', namespace, fromRevision: 1 }, READ],
  [{ op: 'configExport', namespace, format: 'json' }, READ],
  [{ op: 'configExport', namespace, format: 'json', reveal: true }, REVEAL],
  [{ op: 'configReveal', namespace, secrets: changes }, REVEAL],
  [{ op: 'configSchemas', namespace }, READ],
  [{ op: 'configSetSchema', namespace, prefix: '', schema: null }, WRITE, REVEAL],
  [{ op: 'secretKeys' }, 'admin'],
  [{ op: 'secretReencrypt' }, 'admin'],
];

const ROLLOUTS: Row[] = [
  [
    { op: 'configReport', lease, reader: 0, namespaces: [namespace, 'other'], path: '', revision: 1 },
    LEASE,
    READ,
    'read config/other/*',
  ],
  [{ op: 'configReportEnd', lease, reader: 0 }, LEASE],
  [{ op: 'configStartFailed', lease, namespaces: [namespace], path: '', rejectedRevision: 1, reason: '' }, LEASE, READ],
  [{ op: 'configStatus', namespace }, READ],
  [{ op: 'rolloutStart', namespace, changes, rollout: { stages: [] } }, WRITE, READ],
  [{ op: 'rolloutPromote', namespace, id }, WRITE],
  [{ op: 'rolloutAbort', namespace, id }, WRITE],
  [{ op: 'rolloutStatus', namespace }, READ],
  [{ op: 'rolloutList', namespace }, READ],
  [{ op: 'rolloutList' }],
  [{ op: 'watchRollouts', lease }, LEASE],
  [{ op: 'rolloutAssignments', lease }, LEASE],
  [{ op: 'rolloutReport', lease, id, verdict: 'accepted' }, LEASE],
  [{ op: 'rolloutReport', lease, id, verdict: 'accepted', readers: [0] }, LEASE],
  [{ op: 'rolloutHealth', lease, id }, LEASE],
];

const ROWS = [KEYS, LEASES, LOCKS, SETTINGS, ROLLOUTS]
  .flat()
  .map(([request, ...needs]) => ({ op: request.op, request, needs }));

function described(need: Need): string {
  if (need.permission === 'admin') return 'admin';
  if (need.permission === 'lease') return `lease ${need.leaseId}`;
  const { start, end } = need.range;
  const rest = isSingleKey(need.range) ? '' : end === prefixRange(start).end ? '*' : ` to ${end}`;
  return `${need.permission} ${start}${rest}`;
}

function needsOf(request: ClientRequest): readonly Need[] {
  if (isHandledBy('needs', request)) return needsOfRequest(request);
  return needsOfCommand(commandOf(request, () => leaseId(lease)));
}

it('has a row for every operation', () => {
  expect(new Set(ROWS.map(({ op }) => op))).toEqual(new Set(Object.keys(OPERATIONS)));
});

it.each(ROWS)('$op needs $needs', ({ request, needs }) => {
  expect(new Set(needsOf(request).map(described))).toEqual(new Set(needs));
});
