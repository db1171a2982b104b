/**
 * The import table of docs/internals/architecture.md as rules. Each lib is entered by its index.ts only; nothing goes in circles.
 * The pure libs (raft, state-machine, linearizability, bytes) import no Node built-ins and no packages.
 */
import { LAYERED_THROUGHOUT, LAYERS, OWN_FILES } from './tools/layers.mjs';

const lib = (name) => `^libs/${name}/`;
const otherThan = (...allowed) => `^(?!${allowed.join('|')})`;
const ADAPTER_SET_UP =
  '^apps/server/src/adapters/(socketio-peer-transport|lmdb-log-store|postgres-log-store|memory-log-store)\\.ts$';
/** The pure part of the scheduler. */
const STEPS = 'libs/scheduler/src/steps/';
/** Plumbing that every impure part may use. */
const TEXT = 'libs/text/';
const TEST_FILE = '\\.test\\.ts$|/test-support/';

const mayImportOnly = (name, from, allowed, comment) => ({
  name,
  comment,
  severity: 'error',
  from: { path: from, pathNot: TEST_FILE },
  to: { path: otherThan(...allowed), dependencyTypesNot: ['core'] },
});

const noBuiltIns = (name, from) => ({
  name: `${name}-no-built-ins`,
  comment: 'Pure code reaches neither Node nor the outside world.',
  severity: 'error',
  from: { path: from, pathNot: TEST_FILE },
  to: { dependencyTypes: ['core'] },
});

const npm = (...names) => names.map((name) => `node_modules/(@types/)?${name}(/|$)`);

/** Loads the test kit on demand, by a function that the kit's public index does not export. */
const NEST_TESTING_MODULE = '^apps/sdk/src/nest/testing/';

const partsOf = (folder, row) =>
  row[0] === OWN_FILES ? `^${folder}/([^/]+)$` : `^${folder}/(${row.join('|')})(/|\\.ts$)`;

const layerRules = Object.entries(LAYERS).flatMap(([folder, rows]) =>
  rows.map((row, index) => ({
    name: `layer-of-${folder}/${row[0]}`,
    comment: 'A part imports only from itself and from the layers below it: see tools/layers.mjs.',
    severity: 'error',
    from: { path: partsOf(folder, row), pathNot: TEST_FILE },
    to: {
      path: `^${folder}/`,
      pathNot: [row[0] === OWN_FILES ? row : ['$1'], ...rows.slice(index + 1)].map((parts) => partsOf(folder, parts)),
    },
  })),
);

const filesWithLayer = Object.entries(LAYERS).flatMap(([folder, rows]) =>
  rows.flat().flatMap((part) => {
    if (part === OWN_FILES) return partsOf(folder, [part]);
    if (!LAYERED_THROUGHOUT.some((root) => folder.startsWith(root))) return partsOf(folder, [part]);
    return `${folder}/${part}` in LAYERS ? [] : `^${folder}/${part}(/[^/]+|\\.ts)$`;
  }),
);

export default {
  forbidden: [
    ...layerRules,
    {
      name: 'part-without-layer',
      comment: 'Add a new folder to tools/layers.mjs.',
      severity: 'error',
      from: { path: Object.keys(LAYERS).map((folder) => `^${folder}/`), pathNot: [TEST_FILE, ...filesWithLayer] },
      to: {},
    },
    {
      name: 'no-circular',
      comment: 'Imports of types count too.',
      severity: 'error',
      from: { pathNot: TEST_FILE },
      to: { circular: true },
    },
    {
      name: 'no-circular-in-tests',
      severity: 'error',
      from: { path: TEST_FILE },
      to: { circular: true, viaOnly: { dependencyTypesNot: ['type-only'] } },
    },
    {
      name: 'enter-libs-by-index',
      comment: "What a lib's index.ts does not export is its own business.",
      severity: 'error',
      from: { path: '^(libs|apps|test|tools)/([^/]+)/', pathNot: [TEST_FILE, NEST_TESTING_MODULE] },
      to: {
        path: '^(libs)/([^/]+)/',
        pathNot: ['^$1/$2/', '^libs/[^/]+/src/index\\.ts$', '^libs/(config|scheduler)/src/[^/]+/index\\.ts$'],
      },
    },
    mayImportOnly('raft-pure', lib('raft'), ['libs/raft/'], 'The Raft core imports nothing but itself.'),
    noBuiltIns('raft', lib('raft')),
    mayImportOnly(
      'state-machine-pure',
      lib('state-machine'),
      ['libs/state-machine/', 'libs/bytes/', STEPS],
      'The state machine imports only pure code.',
    ),
    noBuiltIns('state-machine', lib('state-machine')),
    mayImportOnly(
      'linearizability-pure',
      '^test/simulator/linearizability/',
      ['test/simulator/linearizability/'],
      'The checker imports nothing but itself.',
    ),
    noBuiltIns('linearizability', '^test/simulator/linearizability/'),
    mayImportOnly('bytes-pure', lib('bytes'), ['libs/bytes/'], 'The state machine imports it.'),
    noBuiltIns('bytes', lib('bytes')),
    mayImportOnly('steps-pure', `^${STEPS}`, [STEPS], 'The state machine imports it.'),
    noBuiltIns('steps', `^${STEPS}`),
    mayImportOnly('scheduler', lib('scheduler'), ['libs/scheduler/'], 'The scheduler knows nothing of the work.'),
    mayImportOnly(
      'replica-owns-ports',
      lib('replica'),
      ['libs/replica/', 'libs/bytes/', TEXT, 'libs/scheduler/', 'libs/raft/'],
      'The driver knows Raft and its own ports.',
    ),
    noBuiltIns('replica', lib('replica')),
    mayImportOnly(
      'lessor',
      '^libs/node-service/src/leases/lessor/',
      ['libs/node-service/src/leases/lessor/', 'libs/replica/', 'libs/scheduler/', 'libs/state-machine/'],
      'Counting leases needs a clock, a log to propose to and the state that lists them.',
    ),
    noBuiltIns('lessor', '^libs/node-service/src/leases/lessor/'),
    mayImportOnly(
      'node-service',
      lib('node-service'),
      [
        'libs/node-service/',
        TEXT,
        'libs/config/src/(files|jobs|schemas)/',
        'libs/raft/',
        'libs/replica/',
        'libs/scheduler/',
        'libs/state-machine/',
        'libs/contracts/',
      ],
      'The node service runs unchanged in the server and in the simulator, so it knows no adapter and no framework.',
    ),
    {
      ...noBuiltIns('node-service', lib('node-service')),
      to: { dependencyTypes: ['core'], pathNot: '^(node:)?(crypto|zlib)$' },
    },
    mayImportOnly(
      'storage-memory',
      lib('storage-memory'),
      ['libs/storage-memory/', 'libs/replica/', 'libs/scheduler/', 'libs/raft/'],
      'Adapters know ports, not each other.',
    ),
    mayImportOnly(
      'storage-key-value',
      lib('storage-key-value'),
      ['libs/storage-key-value/', 'libs/replica/', 'libs/raft/'],
      'Adapters know ports, not each other.',
    ),
    mayImportOnly(
      'storage-lmdb',
      lib('storage-lmdb'),
      ['libs/storage-lmdb/', TEXT, 'libs/files/', 'libs/replica/', 'libs/scheduler/', 'libs/raft/', ...npm('lmdb')],
      'Adapters know ports, not each other.',
    ),
    mayImportOnly(
      'storage-postgres',
      lib('storage-postgres'),
      [
        'libs/storage-postgres/',
        TEXT,
        'libs/bytes/',
        'libs/network/',
        'libs/replica/',
        'libs/scheduler/',
        'libs/raft/',
        ...npm('typeorm', 'pg', 'reflect-metadata'),
      ],
      'Adapters know ports, not each other.',
    ),
    mayImportOnly(
      'transport-socketio',
      lib('transport-socketio'),
      [
        'libs/transport-socketio/',
        'libs/bytes/',
        'libs/tls/',
        'libs/network/',
        'libs/replica/',
        'libs/scheduler/',
        'libs/raft/',
        ...npm('socket\\.io', 'socket\\.io-client', 'engine\\.io', '@socket\\.io'),
      ],
      'Adapters know ports, not each other.',
    ),
    mayImportOnly(
      'config-files',
      '^libs/config/src/files/',
      [
        'libs/config/src/(files|rules)/',
        TEXT,
        'libs/contracts/',
        ...npm('dotenv', 'jsonc-parser', 'properties-file', 'smol-toml', 'yaml'),
      ],
      'File formats know nothing of the cluster.',
    ),
    mayImportOnly(
      'config-schemas',
      '^libs/config/src/schemas/',
      ['libs/config/src/schemas/', TEXT, 'libs/config/src/rules/', ...npm('ajv', 'ajv-formats', 're2js')],
      'Validation knows nothing of the cluster.',
    ),
    mayImportOnly(
      'config-jobs',
      '^libs/config/src/jobs/',
      ['libs/config/src/(files|jobs|rules|schemas)/', 'libs/contracts/'],
      'Jobs run in small child processes, which load nothing of the node.',
    ),
    mayImportOnly(
      'job-status',
      lib('job-status'),
      ['libs/(job-status|contracts)/', TEXT, ...npm('croner')],
      'It runs in the CLI and in the browser.',
    ),
    noBuiltIns('job-status', lib('job-status')),
    mayImportOnly('text', lib('text'), [TEXT, ...npm('@exodus/bytes')], 'It ships in the SDK and runs in the browser.'),
    noBuiltIns('text', lib('text')),
    mayImportOnly('files', lib('files'), ['libs/files/', TEXT], 'It knows nothing of what the files hold.'),
    mayImportOnly('network', lib('network'), ['libs/network/'], 'It ships in the SDK.'),
    mayImportOnly(
      'tls',
      lib('tls'),
      ['libs/tls/', TEXT],
      'Certificate files and listeners know nothing of the cluster.',
    ),
    mayImportOnly(
      'compile-cache',
      lib('compile-cache'),
      ['libs/compile-cache/'],
      'It runs before anything else is loaded.',
    ),
    mayImportOnly('backup', lib('backup'), ['libs/backup/'], 'A file format: the server writes it, the CLI checks it.'),
    mayImportOnly('contracts', lib('contracts'), ['libs/contracts/'], 'The client wire stands alone.'),
    mayImportOnly(
      'conformance',
      lib('conformance'),
      ['libs/conformance/', TEXT, 'libs/raft/', 'libs/replica/', 'libs/state-machine/', ...npm('vitest', 'fast-check')],
      'Suites know ports, never adapters.',
    ),
    mayImportOnly(
      'simulator',
      '^test/simulator/',
      [
        'test/simulator/',
        'libs/bytes/',
        'libs/storage-memory/',
        'libs/raft/',
        'libs/replica/',
        'libs/scheduler/',
        'libs/state-machine/',
        'libs/node-service/',
        'libs/contracts/',
        'libs/job-status/',
        'apps/sdk/',
      ],
      'The simulator runs the memory stores, and replaces every other adapter.',
    ),
    mayImportOnly(
      'testing',
      lib('testing'),
      [
        'libs/(testing|node-service|raft|replica|scheduler|state-machine|storage-memory|contracts)/',
        'apps/sdk/',
        ...npm('msgpackr'),
      ],
      'The test kit ships in the SDK package and needs no ports or database.',
    ),
    mayImportOnly(
      'sdk-is-light',
      `^(?!${NEST_TESTING_MODULE})apps/sdk/`,
      [
        'apps/sdk/',
        'libs/config/src/rules/',
        TEXT,
        STEPS,
        'libs/(bytes|contracts|job-status|network)/',
        ...npm(
          'socket\\.io-client',
          'engine\\.io-client',
          'msgpackr',
          '@nestjs',
          'rxjs',
          '@openfeature',
          'croner',
          '@opentelemetry/api',
          'class-validator',
          'class-transformer',
        ),
      ],
      'What an application must install to use Latchkey stays small.',
    ),
    mayImportOnly(
      'dashboard',
      '^apps/dashboard/',
      [
        'apps/dashboard/',
        TEXT,
        'libs/(contracts|job-status)/',
        'libs/config/src/rules/',
        'apps/server/src/.*\\.schemas\\.ts$',
        '.*node_modules/',
      ],
      'The dashboard is a client of the HTTP API.',
    ),
    noBuiltIns('dashboard', '^apps/dashboard/'),
    {
      name: 'dashboard-types-only',
      comment: 'The dashboard shares the types of requests and responses, but runs no code of the server.',
      severity: 'error',
      from: { path: '^apps/dashboard/', pathNot: TEST_FILE },
      to: { path: '^(libs/contracts|apps/server)/', dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'sdk-otel-on-demand',
      severity: 'error',
      from: { path: '^apps/sdk/', pathNot: '^apps/sdk/src/otel/' },
      to: { path: ['node_modules/@opentelemetry', '^apps/sdk/src/otel/'] },
    },
    {
      name: 'sdk-nest-only-under-nest',
      severity: 'error',
      from: { path: '^apps/sdk/', pathNot: '^apps/sdk/src/nest/' },
      to: { path: 'node_modules/@nestjs' },
    },
    {
      name: 'sdk-openfeature-on-demand',
      severity: 'error',
      from: { path: '^apps/sdk/', pathNot: '^apps/sdk/src/(openfeature|test-support)/' },
      to: { path: ['node_modules/@openfeature', '^apps/sdk/src/openfeature/'] },
    },
    {
      name: 'server-never-imports-clients',
      severity: 'error',
      from: { path: '^apps/server/', pathNot: [TEST_FILE, '/package/conformance[.]ts$'] },
      to: { path: '^(apps/(sdk|cli)|libs/conformance|test|tools)/' },
    },
    {
      name: 'clients-never-import-server',
      comment:
        'cli, bench, demo and the fault tests reach a node by its wire or as a process. The file of a backup is a wire, too; what they have recorded they may have checked.',
      severity: 'error',
      // Instructions are counted in one process.
      from: { path: '^(apps/cli|test/faults|tools/(bench|demo))/', pathNot: '^tools/bench/src/instructions/counted/' },
      to: {
        path: '^(apps/server|libs/(?!(contracts|config/src/(files|rules)|backup|compile-cache|tls|network|job-status|text|files)/))',
      },
    },
    {
      name: 'adapters-chosen-in-one-place',
      comment:
        'Which store and transport a node uses is decided in apps/server/src/adapters/adapters.ts alone; each adapter has one file that sets it up.',
      severity: 'error',
      from: {
        path: '^apps/server/',
        pathNot: [TEST_FILE, '^apps/server/src/adapters/(adapters|stock-adapters)[.]ts$'],
      },
      to: { path: ADAPTER_SET_UP },
    },
    {
      name: 'adapters-set-up-in-their-files',
      severity: 'error',
      // The parser of the client wire reads Socket.IO's text packets as the peers' does, and sets nothing up.
      from: { path: '^apps/server/', pathNot: [TEST_FILE, ADAPTER_SET_UP, '/client-packet-parser\\.ts$'] },
      // The key-value adapter is no choice of a node: plug-ins build on it.
      to: { path: '^libs/(storage-|transport-)', pathNot: '^libs/storage-key-value/' },
    },
    {
      name: 'nest-in-adapters-only-in-modules',
      severity: 'error',
      from: { path: '^libs/', pathNot: '\\.module\\.ts$' },
      to: { path: 'node_modules/@nestjs' },
    },
    { name: 'not-unresolvable', severity: 'error', from: {}, to: { couldNotResolve: true } },
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    exclude: { path: '^(dist|coverage)/' },
    tsConfig: { fileName: 'tsconfig.json' },
    tsPreCompilationDeps: true,
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'node', 'default', 'types'] },
  },
};
