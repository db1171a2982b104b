/** The version of this build. test/repo/rules/version.test.ts keeps it equal to the package's. */
export const VERSION = '2.0.0';
