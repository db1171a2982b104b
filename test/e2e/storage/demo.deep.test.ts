import { execFile } from 'node:child_process';
import { chmod } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { scratchDirectory } from '../../support/scratch.js';
import { WITHOUT_POSTGRES } from './without-postgres.js';

const DEMO_ENTRY = fileURLToPath(new URL('../../../dist/demo/apps/demo/src/main.js', import.meta.url));

async function runDemo(environment: NodeJS.ProcessEnv): Promise<string> {
  const cwd = scratchDirectory();
  // Under root, Postgres runs as another user.
  await chmod(cwd, 0o755);
  const env = { ...process.env, ...environment };
  return (await promisify(execFile)(process.execPath, [DEMO_ENTRY], { cwd, env })).stdout;
}

describe('npm run demo', () => {
  it('passes on Postgres', { tags: ['postgres'] }, async () => {
    expect(await runDemo({})).toMatch(
      /the nodes use Postgres.*✓ workers\/batchSize = 0 was stopped.*Every claim holds/s,
    );
  });

  it('passes on the embedded store on a machine without Postgres', async () => {
    expect(await runDemo(WITHOUT_POSTGRES)).toMatch(/the nodes use the embedded store.*Every claim holds/s);
  });
});
