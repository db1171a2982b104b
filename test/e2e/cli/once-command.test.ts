import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { runCli } from '../../support/cli.js';
import { callCli } from '../../support/in-process-cli.js';
import { LATCHKEY, startShell } from '../../support/shell.js';

let node: MemoryNode;
beforeAll(async () => {
  node = await startMemoryNode();
});
afterAll(() => node.stop());

const latchkey = (words: string) => callCli([node.url], words.split(' '));
const once = (words: string, script = 'echo ran $LATCHKEY_LOCK_NAME $LATCHKEY_FENCING_TOKEN') =>
  runCli([node.url], ['once', ...words.split(' '), '--', 'sh', '-c', script]);

describe('latchkey once', { tags: ['linux', 'script'] }, () => {
  it('runs for one of three callers, tells the others who ran it, and forgets a deleted record', async () => {
    const ends = await Promise.all([1, 2, 3].map(() => once('report --for 30d')));
    expect(ends.map(({ code }) => code)).toEqual([0, 0, 0]);
    expect(ends.map(({ stdout }) => stdout).join('')).toMatch(/^ran once\/report \d+\n$/);
    expect(ends.filter(({ stderr }) => /skipped report: cli@.* ran it at .* until /.test(stderr))).toHaveLength(2);
    const skipped = JSON.parse((await once('report --json')).stdout);
    expect(skipped).toMatchObject({ name: 'report', skipped: true, instance: { name: 'cli' } });
    expect(Date.parse(skipped.expiresAt) - Date.parse(skipped.succeededAt)).toBe(30 * 86_400_000);
    await latchkey('kv delete once/report');
    expect((await once('report')).stdout).toContain('ran');
  });

  it('runs again after a failure, and after --for', async () => {
    expect(await once('again', 'exit 42')).toMatchObject({ code: 42, stderr: '' });
    expect((await once('again --for 1ms')).stdout).toContain('ran');
    expect((await once('again')).stdout).toContain('ran');
    expect(await latchkey('once again --for 0s -- true')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--for'),
    });
  });

  it.each([
    { cause: 'SIGTERM', pty: false, code: 143 },
    { cause: 'Ctrl-C', pty: true, code: 130 },
    { cause: 'unlock', pty: false, code: 6 },
  ])('records nothing for a command that exits with 0 after $cause', async ({ cause, pty, code }) => {
    const script = 'trap "exit 0" INT TERM; echo wrapper $PPID; while :; do sleep 0.1; done';
    const shell = startShell(`exec ${LATCHKEY} once ${cause} -- sh -c '${script}'`, { pty, endpoints: [node.url] });
    const pid = Number(await shell.shows(/wrapper (\d+)/));
    if (cause === 'SIGTERM') process.kill(pid, cause);
    else if (cause === 'Ctrl-C') shell.type('\x03');
    else {
      expect(await once(`${cause} --wait-timeout 0s`)).toMatchObject({ code: 4, stdout: '' });
      await latchkey(`unlock once/${cause}`);
    }
    expect(await shell.ended).toMatchObject({ code });
    expect(await latchkey(`kv get once/${cause}`)).toMatchObject({ code: 4 });
  });
});
