export { flagSchema } from './flag-schema.js';
export { LatchkeyProvider, type LatchkeyProviderOptions } from './latchkey-provider.js';
export type { FlagProblem } from './rule-problems.js';
export { validateFlag, type FlagDefinition } from './validate-flag.js';
