// Bundles the built server with its libraries, because loading a few large files takes a third of the CPU of loading 1,500 small ones
// (docs/internals/decisions/0021-bundled-server.md).
import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { rolldown } from 'rolldown';
import { LIBRARY_ALIASES, MODULE_BUILDS } from './packaging/library-aliases.mjs';
import { isInstalled, recordBundledPackages } from './packaging/bundled-packages.mjs';
import { THROW_ON_OLD_NODE } from './packaging/node-check.mjs';
import {
  deferFetchClasses,
  omitGlobalWebSocket,
  omitUnusedImports,
  requireBuiltins,
} from './packaging/quick-start.mjs';

const LIBRARY = /[\\/]node_modules[\\/]/;
/** Libraries try to load these, and work without them. */
const OPTIONAL = /^(@nestjs\/microservices|(bufferutil|utf-8-validate|pg-native)$)/;
/** Nest and Fastify load these on demand, for features that the node does not use. */
const UNUSED =
  /^(@nestjs\/platform-express|light-my-request|@fastify\/(static|view|multipart|cors|ajv-compiler|fast-json-stringify-compiler))$/;

/** The programs, then the public entry points. They share chunks, so that a plug-in and its node use the same classes. */
const ENTRIES = [
  'main',
  'backup/restore-main',
  'backup/store-backup-main',
  'config-jobs/config-jobs.worker',
  'job-metrics/job-status.worker',
  'package/server',
  'package/replica',
  'package/conformance',
];
const SWAGGER_UI = ['swagger-ui.css', 'swagger-ui-bundle.js', 'swagger-ui-bundle.js.LICENSE.txt', 'favicon-32x32.png'];

/** The module that an application imports must be made with that application's Nest. The node itself uses the bundled one. */
const hostNest = {
  name: 'host-nest',
  resolveId: {
    filter: { id: /^@nestjs\/common$/ },
    handler: (id, importer) => (importer.endsWith('latchkey-server.module.js') ? { id, external: true } : null),
  },
};

/**
 * Nest imports these whole for its `ValidationPipe`, which no route uses. It gets an empty module instead:
 * the bundler of an embedding application could fail to resolve an external import, or evaluate a module that throws.
 */
const hiddenFromNest = {
  name: 'hidden-from-nest',
  resolveId: {
    filter: { id: /^class-(validator|transformer)$/ },
    handler: (_id, importer) => (LIBRARY.test(importer) ? '\0not-bundled' : null),
  },
  load: (id) => (id === '\0not-bundled' ? 'export {};' : null),
};

/** Positions in the sources, where a stack should point; none in libraries, which would make the maps large. */
const sourcePositions = {
  name: 'source-positions',
  load: (id) => (existsSync(`${id}.map`) && !LIBRARY.test(id) ? withMap(id) : null),
  transform: {
    filter: { id: LIBRARY },
    handler: (code) => ({ code, map: { mappings: '' } }),
  },
  // Node measures every line of a file that names a map, even an empty one.
  generateBundle(_options, files) {
    for (const chunk of Object.values(files).filter(holdsLibraries)) {
      chunk.code = chunk.code.replace(/\/\/# sourceMappingURL=\S+\s*$/, '');
      delete files[chunk.sourcemapFileName];
    }
  },
};

/** @type {(chunk: { name?: string }) => boolean} */
const holdsLibraries = ({ name }) => name?.startsWith('libraries') === true;

function withMap(file) {
  return { code: readFileSync(file, 'utf8'), map: readFileSync(`${file}.map`, 'utf8') };
}

/** From `dist/server/apps/server/src` to `dist/server/bundle`, with the same names of entries. */
export async function bundleServer(root) {
  const sources = join(root, 'dist/server/apps/server/src');
  const folder = join(root, 'dist/server/bundle');
  rmSync(folder, { recursive: true, force: true });
  const bundle = await rolldown({
    cwd: root,
    platform: 'node',
    input: Object.fromEntries(ENTRIES.map((entry) => [entry, join(sources, `${entry}.js`)])),
    resolve: { alias: { ...LIBRARY_ALIASES, ...MODULE_BUILDS } },
    external: (id) => OPTIONAL.test(id) || UNUSED.test(id) || isInstalled(id),
    plugins: [
      hostNest,
      hiddenFromNest,
      omitUnusedImports,
      omitGlobalWebSocket,
      deferFetchClasses,
      requireBuiltins('http'),
      sourcePositions,
    ],
    logLevel: 'warn',
  });
  const { output } = await bundle.write({
    dir: folder,
    format: 'esm',
    intro: THROW_ON_OLD_NODE,
    sourcemap: true,
    // A node keeps its maps and its code in memory. V8 takes two bytes for each character of a file that is not all Latin-1.
    sourcemapExcludeSources: true,
    charset: 'ascii',
    comments: { jsdoc: false },
    codeSplitting: { groups: [{ name: 'libraries', test: LIBRARY, entriesAware: true }] },
    chunkFileNames: (chunk) => `chunks/${holdsLibraries(chunk) ? 'libraries' : '[name]'}-[hash].js`,
  });
  await bundle.close();
  const swaggerUi = join(root, 'node_modules/swagger-ui-dist');
  for (const file of SWAGGER_UI) cpSync(join(swaggerUi, file), join(folder, 'swagger-ui', file));
  recordBundledPackages([swaggerUi, ...output.flatMap((chunk) => chunk.moduleIds ?? [])], folder);
}
