/** The main file of jsonc-parser is UMD, whose `require` calls a bundler cannot follow. */
export const LIBRARY_ALIASES = { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' };
