// @module-tag postgres
import type * as Storage from '@latchkey/storage-postgres';
import { it } from 'vitest';
import {
  CALL_NAMES,
  createPlainDatabase,
  sweepCutPoints,
  strideOf,
} from '../../../libs/storage-postgres/src/test-support/cut-points.js';
import { importReleased } from './released-build.js';

const released = await importReleased<typeof Storage>('dist/server/libs/storage-postgres/src/postgres-stores.js');

it.each(CALL_NAMES)('replaces a released process that was cut off in its %s', async (call) => {
  await sweepCutPoints({
    url: await createPlainDatabase(),
    call,
    next: 'replacement',
    stride: strideOf(call),
    createOld: released.createPostgresStores,
  });
});
