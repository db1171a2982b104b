// npm only warns about `engines`, and an older Node would fail later, on some function that it lacks. So each chunk of a bundle starts
// with a check: a chunk of libraries runs before the entry point that imports it.
import manifest from '../../package.json' with { type: 'json' };

const OLDEST = Number(manifest.engines.node.replace('>=', ''));
/** Bun and Deno report the version of Node that they imitate. */
const IS_TOO_OLD = `parseInt(process.versions.node) < ${OLDEST} && !process.versions.bun && !process.versions.deno`;
const PROBLEM = `"Latchkey needs Node ${OLDEST} or newer, but this is " + process.version`;

/** For code that an application may import. */
export const THROW_ON_OLD_NODE = `if (${IS_TOO_OLD}) throw new Error(${PROBLEM});`;
export const EXIT_ON_OLD_NODE = `if (${IS_TOO_OLD}) { console.error(${PROBLEM}); process.exit(1); }`;
