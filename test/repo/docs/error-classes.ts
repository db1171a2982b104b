import * as sdk from '@latchkey/sdk';

/** The names of the error classes that the SDK exports. */
export const ERROR_CLASSES: string[] = Object.entries(sdk).flatMap(([name, value]) =>
  typeof value === 'function' && value.prototype instanceof Error ? [name] : [],
);
