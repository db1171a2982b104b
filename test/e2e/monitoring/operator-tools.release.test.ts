import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runCli, run } from '../../support/cli.js';
import { runDoctor } from '../../support/doctor.js';
import { UpCluster } from '../../support/launcher/up-cluster.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { awkwardDirectory } from '../../support/scratch.js';

const git = (cwd: string, ...args: string[]): string =>
  execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' });

it(
  'up and doctor report a lost encryption key, and git sees only the files of the user',
  { tags: ['git'] },
  async () => {
    const data = awkwardDirectory();
    git(data, 'init');
    writeFileSync(join(data, 'mine.txt'), '');
    writeFileSync(join(data, '.gitignore'), 'dist');
    const backup = join(data, 'backup [1]*');
    const options = { nodes: 1, data, storage: 'embedded' };
    {
      await using first = await UpCluster.start(options);
      expect(first.program.stdout).not.toContain('encryption key');
      await runCli(first.endpoints, ['config', 'set', 'app/password', 'hunter2', '--secret']);
      expect((await runDoctor(first.endpoints)).found).not.toContain('error secrets n1');
      expect((await runCli(first.endpoints, ['backup', backup])).code).toBe(0);
    }
    for (const name of ['all', 'one']) mkdirSync(join(data, name));
    const restore = (...args: string[]) => run(['restore', backup, '--storage=embedded', ...args]);
    const [all, one] = await Promise.all([
      restore(`--data-dir=${join(data, 'all')}`, '--nodes=1'),
      restore(`--data-dir=${join(data, 'one')}`, '--node-id=n1', '--cluster-id=new', '--peers=n1=http://127.0.0.1:1'),
      run(['backup', join(data, 'offline'), '--from-store', `--data-dir=${join(data, 'n1')}`]),
    ]);
    expect(all.stdout).toMatch(
      /--data-dir '.*need the original encryption keys \("[\w-]+"\) in .*all.encryption-keys/s,
    );
    expect(one.stdout).toContain('start the node\n');
    expect(existsSync(join(data, 'offline'))).toBe(true);
    expect((await run(['init', '--hosts=localhost', `--dir=${join(data, 'cluster')}`])).stdout).toContain('Wrote');
    await run(['cert', 'ca', `--dir=${data}`]);
    expect(git(data, 'status', '--porcelain', '-uall')).toBe(
      '?? .gitignore\n?? all/.gitignore\n?? ca.crt\n?? mine.txt\n?? one/.gitignore\n',
    );
    expect(readFileSync(join(data, '.gitignore'), 'utf8')).toMatch(/^dist\n/);

    rmSync(join(data, 'encryption-keys'));
    await using second = await UpCluster.start(options);
    expect(second.program.stdout).toContain('a new encryption key was created');
    await expect.poll(async () => (await runDoctor(second.endpoints)).found).toContain('error secrets n1');
  },
);

it('status and doctor do not take a restarted survivor for an empty node', async () => {
  await using cluster = await ServerCluster.start({ storage: 'embedded' });
  expect((await runCli(cluster.endpoints, ['kv', 'put', 'a', 'b'])).code).toBe(0);
  await Promise.all(['n1', 'n2', 'n3'].map((id) => cluster.kill(id)));
  cluster.startNode('n2');
  const status = async () => JSON.parse((await runCli(cluster.endpoints, ['status', '--json'])).stdout).endpoints[1];
  await expect.poll(status).toMatchObject({ status: { role: 'follower', phase: 'admitting' } });

  const { stdout, stderr } = await runCli(cluster.endpoints, ['status']);
  expect(stdout).toMatch(/^n2 +waiting +http\S+ +- +- +- +0\/2 +-$/m);
  expect(stderr).toContain('its store may still hold data');
  expect(stderr).not.toContain('Version skew');
  expect(await status()).toMatchObject({ waiting: true });

  const doctor = await runCli(cluster.endpoints, ['doctor']);
  expect(doctor.stdout).toMatch(/latchkey backup <file> --from-store.*latchkey restore/);
  expect(doctor.stdout).not.toContain('member remove');
});

it('status calls a node that waits for an initial member waiting', async () => {
  await using cluster = await ServerCluster.prepare({
    storage: 'memory',
    settings: { LATCHKEY_BOOTSTRAP_TOKEN: 'a'.repeat(32) },
  });
  for (const id of ['n1', 'n2']) cluster.startNode(id);
  await expect
    .poll(() => runCli(cluster.endpoints, ['status']))
    .toMatchObject({
      code: 3,
      stdout: expect.stringMatching(/waiting.*\n.*waiting.*\n.*unreachable/),
      stderr: expect.stringContaining('needs all initial members'),
    });
});
