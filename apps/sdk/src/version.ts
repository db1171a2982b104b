/** That of package.json, which a bundled application may not have at hand. */
export const VERSION = '0.5.0';
