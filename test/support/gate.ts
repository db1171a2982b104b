// The gate is what `.ci/run` runs on each change. A test file that imports this module leaves some cases out of the gate,
// and `test:release` runs it whole.

/** Set by vitest.config.ts. */
export const IS_GATE: boolean = process.env['TEST_KIND'] !== 'release';

/** All cases, or in the gate only those that it `keeps`. */
export function narrowInGate<Case>(cases: readonly Case[], keeps: (each: Case) => boolean): readonly Case[] {
  return IS_GATE ? cases.filter((each) => keeps(each)) : cases;
}

/** All cases, or in the gate none. */
export function outsideGate<Case>(cases: readonly Case[]): readonly Case[] {
  return IS_GATE ? [] : cases;
}
