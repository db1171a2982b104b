// Bundles the SDK as CommonJS with ES module entry points on top, so that `import` and `require` yield the same classes
// (docs/internals/packaging.md).
import { mkdirSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join } from 'node:path';
import { build } from 'rolldown';
import { ROOT } from '../build-cache.mjs';
import { LIBRARY_ALIASES } from './library-aliases.mjs';
import { THROW_ON_OLD_NODE } from './node-check.mjs';
import { omitGlobalWebSocket, omitUnusedImports } from './quick-start.mjs';

/** @typedef {import('rolldown').OutputChunk} Chunk */

/** Libraries try to load these, and work without them. */
const OPTIONAL = /^(bufferutil|utf-8-validate|msgpackr-extract|supports-color)$/;
const OPTIONS = {
  cwd: ROOT,
  platform: 'node',
  tsconfig: join(ROOT, 'tsconfig.json'),
  resolve: { alias: LIBRARY_ALIASES },
  plugins: [omitUnusedImports, omitGlobalWebSocket],
  // An application's bundler parses this code too, and may not know `using`.
  transform: { target: 'es2025' },
  // Keeps the table of operations out of the heartbeat worker, which needs only constants of the contracts.
  treeshake: { moduleSideEffects: [{ test: /libs[\\/]contracts[\\/]/, sideEffects: false }] },
  experimental: { attachDebugInfo: 'none' },
  logLevel: 'warn',
  write: false,
};

/**
 * @param {Record<string, string>} input source file by entry name
 * @param {readonly string[]} peers packages that the application provides
 * @param {string} outDir
 * @returns {Promise<string[]>} the files that were bundled
 */
export async function bundleSdk(input, peers, outDir) {
  const isPeer = (id) => peers.some((peer) => id === peer || id.startsWith(`${peer}/`));
  const { output: chunks } = await build({
    ...OPTIONS,
    input,
    external: (id) => OPTIONAL.test(id) || isPeer(id),
    plugins: [...OPTIONS.plugins, inlineWorker],
    preserveEntrySignatures: 'strict',
    output: {
      format: 'esm',
      intro: THROW_ON_OLD_NODE,
      polyfillRequire: false,
      minifyInternalExports: false,
      chunkFileNames: 'chunks/[name].js',
      // As CommonJS, it reads a package.json without the import attributes that older bundlers lack.
      codeSplitting: { groups: [{ name: 'evaluator-version', test: /evaluator-version\.ts$/ }] },
    },
  });
  for (const chunk of chunks) {
    const path = join(outDir, chunk.fileName);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, await toCommonJs(chunk));
    if (!chunk.isEntry) continue;
    // A peer may be an ES module (Nest 12), which Jest can import but not require. The shared chunks are CommonJS either way.
    const esm = chunk.imports.some(isPeer)
      ? chunk.code
      : `export { ${chunk.exports.join(', ')} } from './${chunk.fileName}';\n`;
    writeFileSync(join(outDir, `${chunk.name}.mjs`), esm);
  }
  return chunks.flatMap((chunk) => chunk.moduleIds);
}

/** @type {import('rolldown').Plugin} */
const inlineWorker = {
  name: 'inline-worker',
  load: {
    filter: { id: /sdk[\\/]src[\\/]node[\\/]worker-script\.ts$/ },
    async handler(id) {
      const { output } = await build({
        ...OPTIONS,
        input: join(dirname(id), 'heartbeat.worker.ts'),
        external: OPTIONAL,
        // This add-on aborts the process if `close()` ends the thread while it loads. Renewals are too small to need it.
        transform: { ...OPTIONS.transform, define: { 'process.env.WS_NO_BUFFER_UTIL': 'true' } },
        output: { format: 'cjs', minify: true, codeSplitting: false },
      });
      return `export const WORKER_SCRIPT = ${JSON.stringify(output[0].code)};`;
    },
  },
};

/**
 * @param {Chunk} chunk
 * @returns {Promise<string>}
 */
async function toCommonJs({ fileName, code }) {
  const { output } = await build({
    ...OPTIONS,
    input: fileName,
    plugins: [
      {
        name: 'one-chunk',
        resolveId: (id, importer) => ({ id, external: importer !== undefined }),
        load: (id) => (id === fileName ? code : null),
      },
    ],
    makeAbsoluteExternalsRelative: false,
    output: {
      format: 'cjs',
      charset: 'ascii',
      strict: true,
      esModule: true,
      dynamicImportInCjs: false,
      comments: { jsdoc: false },
    },
  });
  // An application that is bundled as an ES module has no `require`.
  return output[0].code.replaceAll(/(?<![\w.$])require\("([\w:/]+)"\)/g, (call, id) =>
    isBuiltin(id) ? `globalThis.process.getBuiltinModule("${id}")` : call,
  );
}
