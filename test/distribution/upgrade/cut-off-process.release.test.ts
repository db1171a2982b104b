// @module-tag postgres
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Storage from '@latchkey/storage-postgres';
import { describe, it } from 'vitest';
import {
  CALL_NAMES,
  createPlainDatabase,
  sweepCutPoints,
  strideOf,
} from '../../../libs/storage-postgres/src/test-support/cut-points.js';
import { RELEASES } from './released-build.js';

describe.each(RELEASES)('a process of $version', ({ root }) => {
  it.each(CALL_NAMES)('is replaced after it was cut off in its %s', async (call) => {
    const entry = pathToFileURL(join(root, 'dist/server/libs/storage-postgres/src/postgres-stores.js'));
    const { createPostgresStores: createOld }: typeof Storage = await import(entry.href);
    await sweepCutPoints({
      url: await createPlainDatabase(),
      call,
      next: 'replacement',
      stride: strideOf(call),
      createOld,
    });
  });
});
