// Compiles one app and the libraries it imports to dist/<app>, file by file. Types are checked by `npm run verify`, not here.
import { readdirSync, rmSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { build } from 'rolldown';

const NOT_SHIPPED = /\.test\.ts$|\.d\.ts$|test-support/;
/** The sources of the programs for contributors. */
const PROGRAMS = { bench: 'tools/bench/src', demo: 'tools/demo/src', faults: 'test/faults' };

/** @param {string} specifier */
const isPackage = (specifier) =>
  !specifier.startsWith('.') && !isAbsolute(specifier) && !/^\0?@(latchkey|oxc-project)[/+]/.test(specifier);

/**
 * @param {string} root the checkout
 * @param {string} app a folder of apps/, or one of `PROGRAMS`
 * @returns {Promise<void>}
 */
export async function compileApp(root, app) {
  const sources = join(root, PROGRAMS[app] ?? `apps/${app}/src`);
  const dir = join(root, 'dist', app);
  rmSync(dir, { recursive: true, force: true });
  await build({
    cwd: root,
    platform: 'node',
    tsconfig: join(root, 'tsconfig.json'),
    // Every file is an entry, because workers and child processes are started by path.
    input: readdirSync(sources, { recursive: true })
      .filter((path) => path.endsWith('.ts') && !NOT_SHIPPED.test(path))
      .map((path) => join(sources, path))
      // The SDK's worker is not imported, so the apps that embed the SDK have to name it.
      .concat(['server', 'sdk'].includes(app) ? [] : [join(root, 'apps/sdk/src/node/heartbeat.worker.ts')]),
    external: isPackage,
    treeshake: false,
    transform: { target: 'node26' },
    logLevel: 'warn',
    output: { dir, format: 'esm', sourcemap: true, preserveModules: true, preserveModulesRoot: root },
  });
}
