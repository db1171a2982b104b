// `npm run simulate -- --seed N`: the simulator from its sources, without a build.
import { registerTypeScript } from './typescript-hooks.mjs';

registerTypeScript();
const { main } = await import('../test/simulator/cli/main.ts');
process.exitCode = await main(process.argv.slice(2));
