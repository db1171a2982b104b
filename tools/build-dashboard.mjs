// Builds apps/dashboard with Vite and puts it into the server's bundle, which the package and the image ship.
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { buildIfStale, fingerprint, ROOT } from './build-cache.mjs';
import { recordBundledPackages } from './packaging/bundled-packages.mjs';

/** @returns {Promise<void>} */
export async function buildDashboard() {
  // It imports only types from the rest of the repository.
  const inputs = fingerprint(
    ['apps/dashboard', 'libs/job-status', 'libs/contracts', 'libs/config/src/rules', 'libs/scheduler'],
    ['package-lock.json', 'tools/build-dashboard.mjs', 'tools/packaging/bundled-packages.mjs'],
  );
  await buildIfStale('dist/dashboard', bundle, inputs);
  // Any change of the sources also rebuilds the server, which removes this copy.
  const shipped = join(ROOT, 'dist/server/bundle/ui');
  if (!existsSync(shipped)) cpSync(join(ROOT, 'dist/dashboard/ui'), shipped, { recursive: true });
}

/**
 * @param {string} folder
 * @returns {Promise<void>}
 */
async function bundle(folder) {
  // Vite would otherwise ship React's development build when a test runner starts this.
  process.env.NODE_ENV = 'production';
  const { build } = await import('vite');
  const outDir = join(folder, 'ui');
  const { output } = await build({
    configFile: false,
    root: join(ROOT, 'apps/dashboard'),
    base: './',
    resolve: {
      alias: {
        '@latchkey/job-status': join(ROOT, 'libs/job-status/src/index.ts'),
        '@latchkey/contracts': join(ROOT, 'libs/contracts/src/index.ts'),
        '@latchkey/config/rules': join(ROOT, 'libs/config/src/rules/index.ts'),
        '@latchkey/scheduler/steps': join(ROOT, 'libs/scheduler/src/steps/index.ts'),
      },
    },
    logLevel: 'warn',
    build: {
      outDir,
      emptyOutDir: true,
      assetsDir: '',
      // The content security policy allows no data: URLs.
      assetsInlineLimit: 0,
      chunkSizeWarningLimit: 1_000,
      reportCompressedSize: false,
      // The libraries' "use client" directives matter only to server rendering.
      rolldownOptions: { checks: { moduleLevelDirective: false } },
    },
  });
  recordBundledPackages(
    output.flatMap((chunk) => chunk.moduleIds ?? []),
    outDir,
  );
}
