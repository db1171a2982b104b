// `npm run scenarios -- --rewrite`: the scenarios of test/raft/scenarios from their sources, without a build.
import { registerTypeScript } from './typescript-hooks.mjs';

registerTypeScript();
const { main } = await import('../test/raft/scenarios/runner/main.ts');
process.exitCode = main(process.argv.slice(2));
