/**
 * What the heartbeat thread runs: a file, or CommonJS source text. Null when the SDK runs from its TypeScript sources.
 *
 * In the package, `tools/packaging/sdk-bundle.mjs` replaces this module with one that holds the source text, because an application's
 * bundler would leave a separate file behind.
 */
export const WORKER_SCRIPT: URL | string | null = import.meta.url.endsWith('.ts')
  ? null
  : new URL('./heartbeat.worker.js', import.meta.url);
