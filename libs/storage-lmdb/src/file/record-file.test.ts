import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { createEnvironment } from './environment.js';
import { RecordFile } from './record-file.js';

it('starts exclusive work at once if the file is idle, and otherwise in order, also after a failure', async () => {
  const path = join(scratchDirectory(), 'log.mdb');
  await createEnvironment(path);
  const file = new RecordFile(path);
  onTestFinished(() => file.close());
  const events: string[] = [];
  const run = (name: string, inside = (): unknown => undefined) =>
    file.exclusive(async () => {
      events.push(`${name} begins`);
      inside();
      await nextTurn();
      events.push(`${name} ends`);
      if (name === 'a') throw new Error('failed');
    });
  const results = Promise.allSettled([run('a', () => run('b')), run('c')]);
  expect(events).toEqual(['a begins']);
  expect(await results).toMatchObject([{ status: 'rejected' }, { status: 'fulfilled' }]);
  expect(events).toEqual(['a begins', 'a ends', 'b begins', 'b ends', 'c begins', 'c ends']);
});
