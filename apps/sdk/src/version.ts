/** The version in package.json, which a bundled application may not include. */
export const VERSION = '1.0.0';
