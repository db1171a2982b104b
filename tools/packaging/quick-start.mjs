// Keeps code that never runs out of the start of a process (docs/internals/decisions/0021-bundled-server.md).
import { sep } from 'node:path';

/** @typedef {import('rolldown').Plugin} Plugin */

/** What a library imports for a feature that Latchkey does not use. A bundler cannot drop CommonJS by itself. */
export const UNUSED_IMPORTS = [
  // Other databases, finding entities by file name, and formatted logs of statements.
  { importer: '/typeorm/driver/DriverFactory.js', id: /^\.\/(?!postgres\/)[\w-]+\/\w+Driver$/ },
  { importer: '/typeorm/util/DirectoryExportedClassesLoader.js', id: /^tinyglobby$/ },
  { importer: '/typeorm/platform/PlatformTools.js', id: /^@sqltools\/formatter$/ },
  // Socket.IO negotiates only encodings, never media types.
  { importer: '/accepts/index.js', id: /^mime-types$/ },
  // Clients and peers connect by WebSocket alone.
  { importer: '/transports/polling-xhr.node.js', id: /^xmlhttprequest-ssl$/ },
];
const OMITTED = '\0omitted:';
const REQUIRED = '\0required:';

/**
 * Replaces each unused import with a module whose functions throw, so that a use cannot go unnoticed.
 * @type {Plugin}
 */
export const omitUnusedImports = {
  name: 'omit-unused-imports',
  resolveId: {
    filter: { id: UNUSED_IMPORTS.map(({ id }) => id) },
    handler(id, importer) {
      const path = importer?.replaceAll(sep, '/') ?? '';
      return UNUSED_IMPORTS.some((unused) => path.endsWith(unused.importer) && unused.id.test(id))
        ? OMITTED + id
        : null;
    },
  },
  load: {
    filter: { id: /omitted:/ },
    handler: (id) => `
      function omitted() { throw new Error("${id.slice(OMITTED.length)} is left out of Latchkey's bundle"); }
      module.exports = new Proxy({}, { get: () => omitted });`,
  },
};

/**
 * Reading `WebSocket` from the global object loads Undici. engine.io reads it for its browser transport.
 * @type {Plugin}
 */
export const omitGlobalWebSocket = {
  name: 'omit-global-websocket',
  transform: {
    filter: { id: /engine\.io-client[\\/].*[\\/]websocket\.js$/ },
    handler: (code) => ({
      code: code.replace('globalThis.WebSocket || globalThis.MozWebSocket', 'undefined'),
      map: null,
    }),
  },
};

/**
 * Reading `Headers` or `FormData` loads Undici too. Nest reads them as it loads, but needs them only to redact a log line.
 * @type {Plugin}
 */
export const deferFetchClasses = {
  name: 'defer-fetch-classes',
  transform: {
    filter: { id: /@nestjs[\\/]common[\\/].*[\\/]redact\.util\.js$/ },
    handler: (code) => ({
      code: code
        .replace('ENTRY_LIST_TYPES = [', 'ENTRY_LIST_TYPES = () => [')
        .replaceAll('ENTRY_LIST_TYPES.', 'ENTRY_LIST_TYPES().'),
      map: null,
    }),
  },
};

/**
 * An `import` of a built-in module reads all of its exports, and so loads what they would load on first use: Undici for node:http, the root
 * certificates for node:tls. A `require` reads none. In return, each use reads the module's property, and would see a host's stub.
 * @type {(...names: string[]) => Plugin}
 */
export const requireBuiltins = (...names) => ({
  name: 'require-builtins',
  resolveId: {
    filter: { id: new RegExp(`^(node:)?(${names.join('|')})$`) },
    handler: (id, _importer, { kind }) => (kind === 'import-statement' ? REQUIRED + id : null),
  },
  load: { filter: { id: /required:/ }, handler: (id) => `module.exports = require('${id.slice(REQUIRED.length)}');` },
});
