// Builds the named apps (all without a name), leaving out those whose sources have not changed since.
import { parseArgs } from 'node:util';
import { buildIfStale, ROOT } from './build-cache.mjs';
import { buildDashboard } from './build-dashboard.mjs';
import { bundleCli } from './bundle-cli.mjs';
import { bundleServer } from './bundle-server.mjs';
import { compileApp } from './compile-app.mjs';

const APPS = ['server', 'cli', 'sdk', 'demo', 'bench', 'faults'];

const { values, positionals: wanted } = parseArgs({
  options: { 'skip-dashboard': { type: 'boolean', default: Boolean(process.env.SKIP_DASHBOARD) } },
  allowPositionals: true,
});
const unknown = wanted.filter((app) => !APPS.includes(app));
if (unknown.length > 0) {
  console.error(`build: no such app: ${unknown.join(', ')} (there are: ${APPS.join(', ')})`);
  process.exit(2);
}

for (const app of wanted.length > 0 ? wanted : APPS) {
  await buildIfStale(`dist/${app}`, async () => {
    if (app === 'cli') return bundleCli(ROOT);
    await compileApp(ROOT, app);
    if (app === 'server') await bundleServer(ROOT);
  });
  if (app === 'server' && !values['skip-dashboard']) await buildDashboard();
}
