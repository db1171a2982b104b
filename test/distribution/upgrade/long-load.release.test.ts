// @module-tag postgres
import { it } from 'vitest';
import { startFilled } from '../../e2e/standby/filled-pair.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { importReleasedSdk } from './released-build.js';

it("keeps the released SDK's lock through a takeover whose load outlasts the TTL", async () => {
  const { active, options, expectKept } = await startFilled((await createManagedDatabase()).url);
  await expectKept([await (await importReleasedSdk()).connect(options)], () => active.program.stop());
});
