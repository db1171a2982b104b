// `node tools/capture-release.mjs <built checkout>`: records a release's data and public surface in test/distribution/compatibility/fixtures.
import { existsSync } from 'node:fs';
import { register } from 'node:module';
import { pathToFileURL } from 'node:url';

// The release's own hooks, so that the sources read from it import its libraries and not those of this checkout.
const hooks = pathToFileURL(`${process.argv[2]}/tools/typescript-hooks.mjs`);
register(existsSync(hooks) ? hooks : './typescript-hooks.mjs', import.meta.url);
const { main } = await import('../test/distribution/compatibility/capture/main.ts');
process.exit(await main(process.argv.slice(2)));
