// @module-tag linux
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { CLI_ENTRY, run } from '../../support/cli.js';
import { Program, type Variables } from '../../support/launcher/program.js';
import { createDatabase } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';

const ANY_PORTS = { LATCHKEY_CLIENT_PORT: '0', LATCHKEY_PEER_PORT: '0' };

/** Runs a shell script in which `$0` is the CLI, with one empty folder for everything that a program might write. */
async function startNode(script: string, variables: Variables = {}) {
  const cwd = scratchDirectory();
  // It keeps compiled code, which is not data.
  const env = {
    ...process.env,
    ...ANY_PORTS,
    HOME: cwd,
    TMPDIR: cwd,
    XDG_CACHE_HOME: scratchDirectory(),
    ...variables,
  };
  const node = new Program('bash', ['-c', script, CLI_ENTRY], { cwd, env });
  onTestFinished(async () => void (await node.stop('SIGKILL')));
  const [, url = ''] = await node.printed(/"url":"([^"]+)".*"started"/);
  return { node, url, cwd };
}

describe('latchkey init --env', () => {
  it('prints new values that an env file and a shell read alike', async () => {
    const { stdout, stderr } = await run(['init', '--env']);
    expect(stderr).toBe('');
    expect(stdout).toMatch(/^LATCHKEY_BOOTSTRAP_TOKEN=\w{64}\nLATCHKEY_ENCRYPTION_KEYS=[\w:+/=-]+\n$/);
    const exported = execFileSync('sh', ['-ac', `${stdout}env`], { encoding: 'utf8' });
    expect(exported.split('\n')).toEqual(expect.arrayContaining(stdout.split('\n')));
    const next: Variables = JSON.parse((await run(['init', '--env', '--json'])).stdout);
    expect(Object.keys(next)).toEqual(Object.keys(parseEnv(stdout)));
    for (const value of Object.values(next)) expect(stdout).not.toContain(value);
  });

  it.each(['--hosts=a', '--dir=a', '--cluster-id=a', '--storage=postgres'])('refuses %s', async (flag) => {
    expect(await run(['init', '--env', flag])).toMatchObject({ code: 2, stdout: '' });
  });
});

describe('latchkey node without --config', { tags: ['bash'] }, () => {
  it('is one process that keeps everything in its database', { tags: ['postgres'] }, async () => {
    const secrets = JSON.parse((await run(['init', '--env', '--json'])).stdout);
    const variables = { ...secrets, LATCHKEY_DATABASE_URL: await createDatabase() };
    const admin = (url: string) => ({ LATCHKEY_ENDPOINTS: url, LATCHKEY_TOKEN: secrets.LATCHKEY_BOOTSTRAP_TOKEN });
    const { node, url, cwd } = await startNode('exec node "$0" node', variables);
    expect(await run(['kv', 'put', 'a', 'kept'], admin(url))).toMatchObject({ code: 0 });
    expect(await run(['kv', 'get', 'a'], { LATCHKEY_ENDPOINTS: url })).toMatchObject({ code: 8 });
    expect(await run(['node'], { ...variables, ...ANY_PORTS, LATCHKEY_CLIENT_PORT: new URL(url).port })).toMatchObject({
      code: 3,
    });
    await node.stop('SIGKILL');
    await expect(fetch(url)).rejects.toThrow('fetch failed');
    expect([node.stderr, readdirSync(cwd)]).toEqual(['', []]);

    const next = await startNode('exec node "$0" node --json', variables);
    expect((await run(['kv', 'get', 'a'], admin(next.url))).stdout).toContain('kept');
    expect(await next.node.stop()).toBe(0);
  });

  it('takes the runtime settings', async () => {
    const { node } = await startNode('exec node "$0" node', { LATCHKEY_STORAGE: 'memory', LATCHKEY_TOKEN: 'a' });
    expect(readFileSync(`/proc/${node.child.pid}/environ`, 'utf8')).toContain('--max-semi-space-size=8');
    expect(await node.stop()).toBe(0);
    expect(node.stderr).toMatch(/^latchkey: warning: LATCHKEY_TOKEN has no effect.*\n$/);
  });

  it('reads a secret from a pipe', async () => {
    const script = `LATCHKEY_BOOTSTRAP_TOKEN_FILE=/dev/fd/3 exec node "$0" node 3< <(echo ${'a'.repeat(32)})`;
    const { url } = await startNode(script, { LATCHKEY_STORAGE: 'memory' });
    await expect.poll(async () => (await fetch(`${url}/v1/kv/a`)).status).toBe(401);
  });

  it.each<[string, Variables, string]>([
    ['node', {}, 'LATCHKEY_DATABASE_URL: is needed'],
    ['node', { LATCHKEY_STANBY: 'true' }, 'LATCHKEY_STANBY: no such setting'],
    ['node', { LATCHKEY_BOOTSTRAP_TOKEN: 'short' }, 'LATCHKEY_BOOTSTRAP_TOKEN: must be'],
    ['node', { LATCHKEY_DATA_DIR: 'data' }, 'LATCHKEY_DATA_DIR has no effect'],
    ['node', { LATCHKEY_CONFIG: 'cluster.yaml' }, 'LATCHKEY_CONFIG is not read'],
    ['node --node-id n2', {}, 'LATCHKEY_NODE_ID in place of --node-id'],
    ['node --join', {}, 'LATCHKEY_JOIN=true in place of --join'],
  ])('names what is wrong with "%s" and %j', async (line, variables, message) => {
    expect(await run(line.split(' '), variables)).toEqual({
      code: 2,
      stdout: '',
      stderr: expect.stringContaining(message),
    });
  });
});
