import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { AuditResult, IssuedToken } from '@latchkey/contracts';
import { EXIT_CODE } from '../../../apps/cli/src/exit-code.js';
import { TestAuthority, tlsVariables } from '../../support/certificates.js';
import { run } from '../../support/cli.js';
import type { Ended } from '../../support/launcher/program.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const TOKEN_LINE = /^lk_[\w-]{43}\n$/;

let authority: TestAuthority;
let cluster: ServerCluster;
let adminToken = '';
let billing: IssuedToken;

beforeAll(async () => {
  authority = await TestAuthority.create();
  const settings = tlsVariables('CLIENT', await authority.node());
  cluster = await ServerCluster.prepare({ size: 1, storage: 'memory', settings });
  cluster.startNode('n1');
  await waitFor('the node', async () => (await as('', 'status')).code === 0 || null, 60_000);
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  authority.remove();
});

/** `line` is split at spaces. */
function as(token: string, line: string, ...more: string[]): Promise<Ended> {
  return run([...line.split(' '), ...more], {
    LATCHKEY_ENDPOINTS: cluster.url('n1').replace('http', 'https'),
    LATCHKEY_CA: authority.caFile,
    ...(token === '' ? {} : { LATCHKEY_TOKEN: token }),
  });
}

async function admin(line: string, ...more: string[]): Promise<string> {
  const ended = await as(adminToken, line, ...more);
  expect(ended, line).toMatchObject({ code: 0 });
  return ended.stdout;
}

const failure = (code: number, text: string) => ({ code, stdout: '', stderr: expect.stringContaining(text) });

// The tests follow one cluster, in order.
describe('the commands for authentication', () => {
  it('say that it is off', async () => {
    const [status, audit, token] = await Promise.all(
      ['auth status', 'audit', 'token create early --role admin --ttl 100ms'].map((line) => as('', line)),
    );
    expect(status?.stdout).toMatch(/^authentication +off/);
    for (const ended of [audit, token]) expect(ended?.stderr).toContain('Authentication is off');
  });

  it('enable it once, and print only the token to stdout', async () => {
    const stdout = await admin('auth enable');
    expect(stdout).toMatch(TOKEN_LINE);
    adminToken = stdout.trim();
    expect(await as(adminToken, 'auth enable')).toMatchObject(failure(EXIT_CODE.failure, 'already enabled'));
    expect(await as('', 'auth enable')).toMatchObject(
      failure(EXIT_CODE.unauthenticated, 'requires a token or a client certificate; set LATCHKEY_TOKEN'),
    );
  });

  it('give a token what its role grants, and no more', async () => {
    await admin('role create billing');
    await admin('role grant billing read,write config payments');
    billing = JSON.parse(await admin('token create billing --role billing --ttl 90d --json'));
    await admin('role revoke billing read config payments');
    expect(await admin('role list')).toMatch(/^ROLE +GRANT\nadmin +admin\nbilling +write config payments\n$/);
    const [status, write, read, tokens] = await Promise.all(
      ['auth status', 'config set payments/limit 1 --author forged', 'config get payments/limit', 'token list'].map(
        (line) => as(billing.token, line),
      ),
    );
    expect(status?.stdout).toMatch(/identity +billing\n.*grant +write config payments\n$/s);
    expect(write).toMatchObject({ code: 0 });
    expect(read).toMatchObject(failure(EXIT_CODE.permissionDenied, 'lacks the read permission'));
    expect(tokens).toMatchObject(failure(EXIT_CODE.permissionDenied, 'lacks the admin permission'));
    expect(await admin('config history payments/limit')).toMatch(/ billing\n$/);
  });

  it('rotate, list and revoke tokens', async () => {
    const successor = await admin(`token rotate ${billing.id}`);
    expect(successor).toMatch(TOKEN_LINE);
    await admin(`token revoke ${billing.id}`);
    expect(await as(billing.token, 'status')).toMatchObject(failure(EXIT_CODE.unauthenticated, 'revoked'));
    expect(await as('', 'status --token-file', authority.write(successor))).toMatchObject({ code: 0 });
    expect((await admin('token list')).trim().split('\n').slice(1)).toEqual([
      expect.stringMatching(/ early +admin .*Z \(expired\)$/),
      expect.stringMatching(/ admin +admin .* never$/),
      expect.stringMatching(/ billing +billing .*Z$/),
    ]);
  });

  it('map a certificate subject to a role, and unmap it', async () => {
    const { certFile, keyFile } = await authority.client('worker');
    const write = (): Promise<Ended> => as('', 'config set payments/limit 2', '--cert', certFile, '--key', keyFile);
    await admin('auth cert map subject=CN=worker --role billing --identity worker');
    expect(await admin('auth cert list')).toMatch(/\nCN=worker +worker +billing\n$/);
    expect(await write()).toMatchObject({ code: 0 });
    await admin('auth cert unmap CN=worker');
    expect(await write()).toMatchObject(failure(EXIT_CODE.unauthenticated, '"CN=worker" is not mapped'));
  });

  it('name the cause of bad input, and never repeat a token', async () => {
    const { tokens } = JSON.parse(await admin('token list --json'));
    for (const [line, code, text] of [
      [`token revoke ${adminToken}`, EXIT_CODE.usage, 'expected a token id'],
      [`token revoke ${tokens[1].id}`, EXIT_CODE.failure, 'last administrator'],
      ['token create web --role absent', EXIT_CODE.notFoundOrHeld, 'role absent does not exist'],
      ['role grant billing read', EXIT_CODE.usage, 'read needs a resource'],
      ['role grant billing read key config/payments', EXIT_CODE.usage, 'use the resource config'],
    ] as const) {
      const ended = await as(adminToken, line);
      expect(ended).toMatchObject(failure(code, text));
      expect(ended.stderr).not.toContain(adminToken);
    }
  });

  it('show who did what in the audit log, with filters and pages', async () => {
    await admin('role delete billing');
    await admin('backup', `${authority.directory}/backup`);
    const { entries }: AuditResult = JSON.parse(await admin('audit --json'));
    expect(entries.map(({ identity, action }) => `${identity} ${action}`).toReversed()).toEqual([
      '(anonymous) token.create',
      '(anonymous) auth.enable',
      ...['role.create', 'role.grant', 'token.create', 'role.revoke'].map((action) => `admin ${action}`),
      'billing config.change',
      ...['token.create', 'token.revoke', 'certificate.map'].map((action) => `admin ${action}`),
      'worker config.change',
      ...['certificate.unmap', 'role.delete', 'backup'].map((action) => `admin ${action}`),
    ]);
    const page = await as(adminToken, 'audit --action config --limit 1');
    expect(page.stdout).toMatch(/^ID .*\n11 .*Z +worker +config\.change +payments +set limit\n$/);
    expect(page.stderr).toBe('For older entries, add --before 11\n');
    expect(await admin('audit --identity billing --before 11')).toMatch(/^ID .*\n +7 .* billing .*\n$/);
  });
});
