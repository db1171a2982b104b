// Bundles the CLI, because loading hundreds of small files was most of the time of a command.
import { join, posix, relative, sep } from 'node:path';
import { build } from 'rolldown';
import { isInstalled, recordBundledPackages } from './packaging/bundled-packages.mjs';
import { LIBRARY_ALIASES, MODULE_BUILDS } from './packaging/library-aliases.mjs';
import { EXIT_ON_OLD_NODE } from './packaging/node-check.mjs';
import { omitGlobalWebSocket, omitUnusedImports, requireBuiltins } from './packaging/quick-start.mjs';

const FOLDER = 'apps/cli/src';
/** `program` keeps shared code out of `main`: a lazily loaded chunk that imported `main` would wait forever for its top-level await. */
const ENTRIES = [`${FOLDER}/main`, `${FOLDER}/program`, 'apps/sdk/src/node/heartbeat.worker'];
/** Libraries try to load these, and work without them. */
const OPTIONAL = /^(bufferutil|utf-8-validate|supports-color)$/;
/** Each takes these modules with all that they import, unless an earlier one has it. A command would otherwise read twenty files. */
const CHUNKS = [
  { name: 'start', test: /(compile-cache|become-node)\.ts$/ },
  { name: 'connection', test: /(socket-connector|lease-renewer|warning-output)\.ts$/ },
  { name: 'commands', test: /cli[\\/]src[\\/]program\.ts$/ },
];

/**
 * The SDK loads these for a class that validates settings, which no command passes. Bundled, they would be read at every start.
 * @type {(id: string, importer?: string) => boolean}
 */
const isPeerOfSdk = (id, importer = '') => id.startsWith('class-') && importer.includes(join('apps', 'sdk', 'src'));

/**
 * Writes dist/cli, with each entry at the path of its source.
 * @param {string} root the checkout
 * @returns {Promise<void>}
 */
export async function bundleCli(root) {
  const dir = join(root, 'dist/cli');
  const { output } = await build({
    cwd: root,
    platform: 'node',
    tsconfig: join(root, 'tsconfig.json'),
    input: Object.fromEntries(ENTRIES.map((entry) => [entry, join(root, `${entry}.ts`)])),
    resolve: { alias: { ...LIBRARY_ALIASES, ...MODULE_BUILDS } },
    external: (id, importer) => OPTIONAL.test(id) || isPeerOfSdk(id, importer) || isInstalled(id),
    plugins: [
      keepModuleUrls(root),
      omitUnusedImports,
      omitGlobalWebSocket,
      requireBuiltins('http', 'tls', 'util', 'crypto', 'fs'),
    ],
    // Finding ws's native add-on takes longer than masking the frames of a command.
    transform: { target: 'node26', define: { 'process.env.WS_NO_BUFFER_UTIL': 'true' } },
    experimental: { attachDebugInfo: 'none' },
    logLevel: 'warn',
    output: {
      dir,
      format: 'esm',
      intro: EXIT_ON_OLD_NODE,
      charset: 'ascii',
      comments: { jsdoc: false },
      codeSplitting: { groups: CHUNKS },
      chunkFileNames: `${FOLDER}/[name]-[hash].js`,
    },
  });
  recordBundledPackages(
    output.flatMap((chunk) => chunk.moduleIds),
    dir,
  );
}

/**
 * Gives each module the `import.meta.url` that it would have unbundled, so that paths to the server and the worker hold.
 * @param {string} root
 * @returns {import('rolldown').Plugin}
 */
function keepModuleUrls(root) {
  return {
    name: 'keep-module-urls',
    transform: {
      filter: { id: /\.ts$/, code: 'import.meta.url' },
      handler(code, id) {
        const path = relative(join(root, FOLDER), id).replaceAll(sep, posix.sep).replace(/\.ts$/, '.js');
        return code.replaceAll('import.meta.url', `new URL(${JSON.stringify(path)}, import.meta.url).href`);
      },
    },
  };
}
