import { execFile } from 'node:child_process';
import { chmod } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { freePorts } from '../../support/launcher/free-ports.js';
import { scratchDirectory } from '../../support/scratch.js';
import { WITHOUT_POSTGRES } from './without-postgres.js';

const DEMO_ENTRY = fileURLToPath(new URL('../../../dist/demo/tools/demo/src/main.js', import.meta.url));

async function runDemo(environment: NodeJS.ProcessEnv, args: readonly string[] = []): Promise<string> {
  const cwd = scratchDirectory();
  // Under root, Postgres runs as another user.
  await chmod(cwd, 0o755);
  const env = { ...process.env, ...environment };
  const { stdout } = await promisify(execFile)(process.execPath, [DEMO_ENTRY, ...args], { cwd, env }).catch((error) => {
    throw new Error(`${error.message}${error.stdout}`);
  });
  return stdout;
}

describe('npm run demo', () => {
  it('passes on Postgres', { tags: ['postgres'] }, async () => {
    expect(await runDemo({})).toMatch(
      /the nodes use Postgres.*✓ workers\/batchSize = 0 was stopped.*Every claim holds/s,
    );
  });

  it('passes on the embedded store on a machine without Postgres, on chosen ports', async () => {
    const [port] = await freePorts(6);
    const printed = await runDemo(WITHOUT_POSTGRES, [`--client-port=${port + 3}`, `--peer-port=${port}`]);
    expect(printed).toMatch(
      /the nodes use the embedded store.*w5 has joined.*killed w1.*w2 3, w3 3, w4 3, w5 3.*Every claim holds/s,
    );
    expect(printed).toContain(`http://127.0.0.1:${port + 3}/ui/`);
  });
});
