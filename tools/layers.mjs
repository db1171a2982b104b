// The layers of docs/internals/architecture.md, from which .dependency-cruiser.mjs makes rules.
// Each table lists the folders and files in one folder, from the top down. A part may import only those of later rows.

const SERVICE = 'libs/node-service/src';
const SERVER = 'apps/server/src';
const CLI = 'apps/cli/src';

/** Stands for the files of a folder that also has subfolders. It needs a row of its own. */
export const OWN_FILES = '.';

/** In these, every subfolder at any depth must be in a table. */
export const LAYERED_THROUGHOUT = [SERVICE, SERVER, CLI];

/** @type {Record<string, string[][]>} */
export const LAYERS = {
  'apps/sdk/src': [
    ['nest', 'openfeature', 'otel', 'index', 'core'],
    ['connect'],
    ['connect-options', 'node'],
    ['latchkey'],
    ['shutdown'],
    ['cron', 'partitions', 'once', 'elections'],
    ['jobs', 'sync'],
    ['client-internals'],
    ['client-core'],
    ['config', 'client-platform', 'client-settings'],
    ['locks', 'leases'],
    ['session'],
    ['kv'],
    ['connection', 'watch', 'instance', 'diagnostics'],
    ['requests', 'work', 'credentials', 'fencing', 'client-events'],
    ['waiting', 'options'],
    ['ports', 'errors', 'version'],
  ],

  [SERVICE]: [
    ['index'],
    ['assembly'],
    ['requests', 'standby'],
    ['handlers', 'administration'],
    ['monitoring'],
    ['config', 'locks'],
    ['leases', 'watch'],
    ['call', 'limits'],
    ['auth'],
    ['cluster'],
    ['kv', 'options'],
    ['wire', 'runtime', 'ports'],
  ],
  [`${SERVICE}/monitoring`]: [['browse'], ['problems', 'health']],
  [`${SERVICE}/config`]: [
    ['sync', 'undo'],
    ['edits'],
    ['planner'],
    ['rollouts'],
    ['commit'],
    ['write-check'],
    ['readers', 'secrets'],
    ['settings'],
  ],
  [`${SERVICE}/leases`]: [[OWN_FILES], ['early-renewals', 'lessor']],
  [`${SERVICE}/cluster`]: [[OWN_FILES], ['history', 'encryption', 'store'], ['log'], ['upgrade']],

  [SERVER]: [
    ['main', 'package'],
    ['run-node', 'embedding'],
    ['standby'],
    ['application'],
    ['features', 'node'],
    ['copies'],
    ['transport', 'backup'],
    ['api'],
    ['admission', 'connections', 'adapters', 'job-metrics', 'config-jobs'],
    ['logging'],
    ['settings'],
    ['plugins', 'json', 'injection-tokens', 'heap-growth'],
  ],
  [`${SERVER}/settings`]: [[OWN_FILES], ['trust']],
  [`${SERVER}/standby`]: [[OWN_FILES], ['front']],
  [`${SERVER}/features`]: [
    ['cluster', 'elections', 'rollouts'],
    ['config', 'problems'],
    ['auth', 'dashboard', 'docs', 'instances', 'kv', 'leases', 'locks', 'metrics'],
  ],
  [`${SERVER}/features/config`]: [[OWN_FILES], ['values']],
  [`${SERVER}/transport`]: [['http', 'sdk-wire', 'socket-io']],
  [`${SERVER}/transport/socket-io`]: [[OWN_FILES], ['session']],
  [`${SERVER}/api`]: [['routes'], ['requests'], ['streams'], ['input'], ['responses']],
  [`${SERVER}/connections`]: [['limits'], ['uploads'], ['sockets']],

  [CLI]: [
    ['main'],
    ['program'],
    ['commands'],
    ['sync', 'doctor'],
    ['changes', 'backup'],
    ['effects', 'supervisor'],
    ['init', 'postgres', 'command-runner', 'completion'],
    ['arguments', 'certificates', 'report-error'],
    ['client', 'cluster'],
    ['files'],
    ['output', 'processes', 'duration', 'argument-encoding'],
    ['cli-error'],
    ['exit-code', 'version'],
  ],
  [`${CLI}/commands`]: [['cluster'], ['auth', 'config', 'jobs', 'kv', 'locks', 'rollouts', 'setup']],
  [`${CLI}/sync`]: [[OWN_FILES], ['apply'], ['plan']],
};
