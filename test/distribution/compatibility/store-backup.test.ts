import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { readBackup } from '@latchkey/backup';
import { StateMachine } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { createDatabase, queryOnce } from '../../support/postgres.js';
import { awkwardDirectory } from '../../support/scratch.js';
import { EMBEDDED_CLUSTERS, POSTGRES_CLUSTERS, type Fixtures } from './fixture.js';

async function expectWholeBackup({ expected }: Fixtures, store: string) {
  const file = join(awkwardDirectory(), 'backup');
  const { stdout, stderr } = await runCli(['http://127.0.0.1:1'], ['backup', file, '--from-store', store, '--json']);
  expect(stderr).toBe('');
  const { revision, committedRevision, appliedIndex, term, warnings } = JSON.parse(stdout);
  // Each store has entries after its checkpoint, which it cannot know to be committed.
  expect(committedRevision).toBeLessThan(revision);
  expect(warnings.join()).toContain('may never have been acknowledged');
  const machine = new StateMachine();
  const restore = machine.beginRestore();
  for await (const part of readBackup(createReadStream(file))) if (part.type === 'rows') restore.add(part.rows);
  restore.finish({ index: appliedIndex, term });
  expect([machine.revision, machine.stateHash]).toEqual([expected.revision, expected.stateHash]);
}

describe('backup --from-store', () => {
  it.each(EMBEDDED_CLUSTERS)('reads the files of $name', (fixtures) => {
    const directory = awkwardDirectory();
    fixtures.copyStore('n1', directory);
    return expectWholeBackup(fixtures, `--data-dir=${directory}`);
  });

  describe('on Postgres', { tags: ['postgres'] }, () => {
    it.each(POSTGRES_CLUSTERS)('reads the database of $name', async (fixtures) => {
      const url = await createDatabase();
      await queryOnce(url, fixtures.text('n1.sql'));
      await expectWholeBackup(fixtures, `--database-url=${url}`);
    });
  });
});
