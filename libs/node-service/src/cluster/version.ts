/** The version of this build. test/repo/rules/version.test.ts keeps it equal to the package's. */
export const VERSION = '1.0.0';
