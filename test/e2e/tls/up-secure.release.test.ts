// @module-tag posix
import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { run, start } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { LATCHKEY } from '../../support/shell.js';
import { httpsCall } from './https-call.js';
import { contentsOf, awkwardDirectory } from '../../support/scratch.js';

type Started = { readonly text: string; readonly paste: (command: string) => Promise<string> };

/** Runs `up` during `work`. `paste` runs a command in a shell that has the printed exports. */
async function withUp(
  data: string,
  flags: string[],
  work: (started: Started) => Promise<void>,
  environment: Record<string, string> = {},
): Promise<void> {
  const [port] = await freePorts(6);
  const up = start(
    ['up', `--data-dir=${data}`, `--client-port=${port}`, `--peer-port=${port + 3}`, '--storage=embedded', ...flags],
    environment,
  );
  try {
    let text = '';
    while (!text.includes('Ctrl-C')) text += `${await up.nextLine()}\n`;
    const exports = text.match(/^ {2}export .*/gm) ?? [];
    const endpoints = /--endpoints (\S+)/.exec(text)?.[1];
    const paste = async (command: string): Promise<string> => {
      const script = [...exports, `latchkey() { ${LATCHKEY} "$@"; }`, command].join('\n');
      const env = { ...process.env, LATCHKEY_ENDPOINTS: endpoints };
      return (await promisify(execFile)('sh', ['-ec', script], { env })).stdout;
    };
    await work({ text, paste });
  } finally {
    up.child.kill('SIGTERM');
    await up.ended;
  }
}

describe('latchkey up', () => {
  it('with --secure prints commands that work, and stays secure at the next start', async () => {
    const data = awkwardDirectory();
    await withUp(data, ['--secure'], async ({ text, paste }) => {
      const printed = await paste((text.match(/^ {2}node .*/gm) ?? []).join('\n'));
      expect(printed).toMatch(/leader +https:[^]*fencing token \d+\n.*max = 100/);
      const ca = readFileSync(join(data, 'credentials/ca.crt'));
      const dashboard = /Dashboard: (\S+)/.exec(text)?.[1] ?? '';
      expect(await httpsCall(dashboard, { ca })).toMatchObject({ status: 200 });
      const { version, endpoints } = JSON.parse(readFileSync(join(data, 'cluster.json'), 'utf8'));
      expect(version).toBe(1);
      expect(await httpsCall(`${endpoints[0]}/v1/status`, { ca })).toMatchObject({ status: 401 });
    });
    await withUp(data, [], async ({ text, paste }) => {
      expect(text).toContain('Dashboard: https://');
      expect(await paste('latchkey config get payments/limits/max')).toBe('100\n');
    });
  });

  it('starts a cluster whose admin token it does not have', async () => {
    const data = awkwardDirectory();
    let token = '';
    await withUp(data, ['--nodes=1'], async ({ paste }) => {
      token = (await paste('latchkey auth enable')).trim();
    });
    for (const flags of [[], ['--secure']]) {
      await withUp(data, ['--nodes=1', ...flags], async ({ text, paste }) => {
        expect(text).toContain('"up" has no valid token');
        expect(await paste(`LATCHKEY_TOKEN=${token} latchkey status`)).toContain('leader');
      });
    }
  });

  it('announces no token that a restored cluster refuses, and its advice works', async () => {
    const [original, restored] = [awkwardDirectory(), awkwardDirectory()];
    const backup = join(original, 'backup');
    const flags = ['--nodes=1', '--secure'];
    await withUp(original, flags, async ({ paste }) => void (await paste(`latchkey backup "${backup}"`)));
    const { stdout } = await run(['restore', backup, `--data-dir=${restored}`, '--nodes=1', '--storage=embedded']);
    expect(stdout).toContain('the tokens of the original cluster work');
    const token = readFileSync(join(original, 'credentials/admin-token'), 'utf8').trim();
    await withUp(restored, flags, async ({ text, paste }) => {
      expect(text).not.toContain('admin-token');
      expect(await paste(`LATCHKEY_TOKEN=${token} latchkey status`)).toContain('leader');
    });

    // A lost token file must not keep the cluster from starting.
    rmSync(join(restored, 'credentials/admin-token'));
    const [port] = await freePorts(2);
    const up = start([
      'up',
      '--json',
      `--data-dir=${restored}`,
      `--client-port=${port}`,
      `--peer-port=${port + 1}`,
      ...flags,
    ]);
    let event: Record<string, unknown> = {};
    while (event['event'] !== 'ready') event = JSON.parse(await up.nextLine());
    up.child.kill('SIGTERM');
    await up.ended;
    expect([event['needsToken'], event['tokenFile']]).toEqual([true, undefined]);

    const recovery = 'r'.repeat(32);
    await withUp(
      restored,
      flags,
      async ({ paste }) => {
        expect(await paste(`LATCHKEY_TOKEN=${recovery} latchkey token list`)).toContain('recovery');
      },
      { LATCHKEY_RECOVERY_TOKEN: recovery },
    );
  });

  it('leaves the directory of latchkey init alone', async () => {
    const data = awkwardDirectory();
    await run(['init', '--hosts=localhost', `--dir=${data}`]);
    const before = contentsOf(data);
    expect((await run(['up', `--data-dir=${data}`, '--storage=embedded'])).stderr).toContain('was not written by "up"');
    expect(contentsOf(data)).toEqual(before);
  });
});
