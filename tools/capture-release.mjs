// `node tools/capture-release.mjs <built checkout>`: records a release's data and public surface in test/distribution/compatibility/fixtures.
import { pathToFileURL } from 'node:url';
import { registerTypeScript } from './typescript-hooks.mjs';

// The sources that are read from the release must import its libraries, and not those of this checkout.
registerTypeScript(process.argv[2] === undefined ? undefined : pathToFileURL(`${process.argv[2]}/`));
const { main } = await import('../test/distribution/compatibility/capture/main.ts');
process.exit(await main(process.argv.slice(2)));
