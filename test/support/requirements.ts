import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { accountFor } from '../../apps/cli/src/postgres/postgres-account.js';
import { hasPostgresPrograms } from '../../apps/cli/src/postgres/postgres-binaries.js';

declare module 'vitest' {
  interface ProvidedContext {
    hasPostgres: boolean;
  }
}

/** Programs that some test runs from the PATH. Each name is a tag. `.ci/run` must install them. */
const PROGRAMS = [
  'bun',
  'curl',
  'deno',
  'etcd',
  'git',
  'gunicorn',
  'haproxy',
  'helm',
  'kube-apiserver',
  'pgrep',
  'pgbench',
  'pgbouncer',
  'pgbouncer-new',
  'pgpool',
  'openssl',
  'prlimit',
  'promtool',
  'ps',
  'psql',
  'python3',
  'python-new',
  'script',
  'tini',
  'bash',
  'zsh',
  'fish',
];

/** A Vitest tag for something that a machine may lack. Its description is the reason shown for a skipped test. */
export type Requirement = { readonly name: string; readonly description: string; readonly skip?: true };

/** A test declares what it needs with `{ tags: ['postgres'] }`, and is skipped where that is missing. */
export async function checkRequirements(): Promise<Requirement[]> {
  const hasPostgres = await accountFor('/').then(hasPostgresPrograms, () => false);
  return [
    requirement('postgres', 'needs the PostgreSQL server programs, version 13 or newer', hasPostgres),
    requirement('root', 'needs to run as root', process.getuid?.() === 0),
    requirement(
      'unshare',
      'needs to create a process namespace',
      spawnSync('unshare', ['--pid', '--fork', 'true']).status === 0,
    ),
    requirement(
      'hosts',
      'needs root with SYS_ADMIN and NET_ADMIN, /dev/net/tun, iproute2, nft, dnsmasq, python3, curl and psql',
      ['ip', 'tc', 'nft', 'dnsmasq', 'python3', 'curl', 'psql'].every(isOnPath) &&
        existsSync('/dev/net/tun') &&
        spawnSync('unshare', ['--net', 'ip', 'link', 'set', 'lo', 'up']).status === 0,
    ),
    requirement(
      'jemalloc',
      'needs libjemalloc.so.2',
      spawnSync('true', { env: { ...process.env, LD_PRELOAD: 'libjemalloc.so.2' } }).stderr?.length === 0,
    ),
    requirement('posix', 'needs POSIX signals and a POSIX shell', process.platform !== 'win32'),
    requirement('linux', 'needs Linux', process.platform === 'linux'),
    requirement(
      'pyyaml',
      'needs PyYAML for /usr/bin/python3',
      spawnSync('/usr/bin/python3', ['-c', 'import yaml']).status === 0,
    ),
    requirement(
      'chromium',
      'needs chromium-headless-shell or chromium on the PATH',
      ['chromium-headless-shell', 'chromium'].some(isOnPath),
    ),
    ...PROGRAMS.map((name) => requirement(name, `needs ${name} on the PATH`, isOnPath(name))),
  ];
}

function requirement(name: string, description: string, isMet: boolean): Requirement {
  return isMet ? { name, description } : { name, description, skip: true };
}

function isOnPath(program: string): boolean {
  return (process.env['PATH'] ?? '').split(delimiter).some((folder) => existsSync(join(folder, program)));
}
