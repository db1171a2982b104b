import { binary, event, http, rule, type Rule, type Scene } from './calls.js';

const key = 'x';
const value = Buffer.from('1');

const SYNCED = { fileName: 'app.json', format: 'json', content: Buffer.from('{"x":2}') } as const;

export function configReadRules({ name: namespace, revision }: Scene): readonly Rule[] {
  const base = `/v1/config/{${namespace}}`;
  const reads = [false, true].map((reveal) =>
    rule(
      [reveal ? 'reveal config' : 'read config'],
      binary({ op: 'configExport', namespace, format: 'json', reveal }),
      ...['', reveal ? '/{password}' : '/{x}', '/{password}/history', '/-/export'].map((path) =>
        http(`GET ${base}${path}?reveal=${reveal}`),
      ),
      http(`GET ${base}/-/diff?from=1&reveal=${reveal}`),
      // Begins with a reset event.
      http(`GET ${base}/watch?historyId=1&reveal=${reveal}`),
      http(`GET /v1/layers?namespaces=${namespace}&reveal=${reveal}`),
      http(`GET /v1/layers/watch?namespaces=${namespace}&reveal=${reveal}`),
      event('config:get', { namespace, key: reveal ? 'password' : key, reveal }),
      event('config:list', { namespace, reveal }),
      event('config:watch', { namespace, snapshot: true, reveal }),
    ),
  );
  return [
    ...reads,
    rule(['reveal config'], binary({ op: 'configReveal', namespace, secrets: [{ key, value }] })),
    rule(
      ['read config'],
      binary({ op: 'configDiff', namespace, fromRevision: revision }),
      binary({ op: 'configSchemas', namespace }),
      binary({ op: 'configRollback', namespace, toRevision: revision, dryRun: true }),
      binary({ op: 'configImport', namespace, format: 'json', content: Buffer.from('{"x":2}'), dryRun: true }),
      binary({ op: 'configSync', namespace, ...SYNCED, dryRun: true }),
      binary({ op: 'configFolderPlan', files: [{ namespace, ...SYNCED }] }),
      binary({ op: 'configUndo', namespace, revision, dryRun: true }),
      http(`GET ${base}/-/schemas`),
      http(`GET /v1/browse/synced?namespace=${namespace}`),
      http(`GET /v1/browse/setting?path=${namespace}/x`),
    ),
    rule(
      ['plan config'],
      binary({ op: 'configApply', namespace, changes: [{ key, value }], dryRun: true, check: true }),
      http(`POST ${base}/-/plan`, { changes: [{ key, value: 2 }] }),
    ),
    rule(
      ['read config *'],
      http(`GET /v1/layers?namespaces=${namespace},other`),
      http(`GET /v1/layers/watch?namespaces=${namespace},other`),
    ),
  ];
}

export function configWriteRules({ name: namespace, revision, fencingToken }: Scene): readonly Rule[] {
  const base = `/v1/config/{${namespace}}`;
  return [
    rule(
      ['read config', 'write config'],
      binary({ op: 'configChange', namespace, changes: [{ key, value, ifRevision: 1 }] }),
      binary({ op: 'configApply', namespace, changes: [{ key, value }] }),
      binary({ op: 'configRollback', namespace, toRevision: revision }),
      binary({ op: 'configRollback', namespace, key, toRevision: revision }),
      binary({ op: 'configImport', namespace, format: 'json', content: Buffer.from('{"x":2}') }),
      binary({ op: 'configSync', namespace, ...SYNCED }),
      binary({ op: 'configFolderSync', files: [{ namespace, ...SYNCED }], basis: { changes: '', scene: '' } }),
      binary({ op: 'configUndo', namespace, revision }),
      http(`POST ${base}/-/undo`, { revision }),
      http(`POST ${base}/rollback`, { revision }),
      http(`POST ${base}/{x}/rollback`, { revision }),
      http(`POST ${base}/{absent}/rollback`, { revision }),
      http(`POST ${base}/-/import`, { format: 'json', content: '{"x":2}' }),
    ),
    rule(
      ['write config'],
      binary({ op: 'configChange', namespace, changes: [{ key, value }] }),
      binary({ op: 'configSet', namespace, key, value }),
      binary({ op: 'configPurge', namespace, key }),
      binary({ op: 'configRetention', namespace, versions: 2 }),
      http(`PUT ${base}/{x}`, { value: 1 }),
      http(`PUT ${base}/{password}`, { value: 'another', secret: true }),
      http(`DELETE ${base}/{x}`),
      http(`POST ${base}/-/changes`, { changes: [{ key, value: 1 }] }),
      http(`POST ${base}/-/purge`, { key }),
      http(`PUT ${base}/-/retention`, { versions: 2 }),
      event('config:set', { namespace, key, value: 1 }),
      event('config:delete', { namespace, key }),
    ),
    rule(
      ['write config', 'read lock'],
      http(`PUT ${base}/{x}`, { value: 1, ifLockHeld: { name: namespace, fencingToken } }),
    ),
    rule(
      ['write config', 'reveal config'],
      http(`PUT ${base}/schema`, { prefix: key, schema: { type: 'number' } }),
      binary({ op: 'configSetSchema', namespace, prefix: key, schema: null }),
    ),
  ];
}
