/** The version in package.json, which a bundled application may not include. */
export const VERSION = '2.0.0';
