import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { copyFileSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseClusterFile, readClusterFile, renderClusterFile } from '../../../apps/cli/src/cluster/cluster-file.js';
import { environmentOfOneNode, findNode } from '../../../apps/cli/src/cluster/node-environment.js';
import { createFiles, replaceFiles } from '../../../apps/cli/src/files/file-set.js';
import { runProgram } from '../../../apps/cli/src/program.js';
import { readSettings } from '../../../apps/server/src/settings/read-settings.js';
import { contentsOf, awkwardDirectory } from '../../support/scratch.js';

/** These commands contact no node, so they run in this process. */
async function latchkey(directory: string, ...args: string[]): Promise<{ code: number; text: string }> {
  const result = { code: 0, text: '' };
  const line = (text: unknown): void => void (result.text += `${String(text)}\n`);
  const exitWith = (code: number): void => void (result.code = code);
  await runProgram(['node', 'latchkey', ...args, '--dir', directory], {
    line,
    note: line,
    json: line,
    bytes: line,
    exitWith,
  });
  return result;
}

async function init(...args: string[]): Promise<string> {
  const directory = awkwardDirectory();
  expect(await latchkey(directory, 'init', ...args)).toMatchObject({ code: 0 });
  return directory;
}

const certificateIn = (...path: string[]) => new X509Certificate(readFileSync(join(...path)));

function settingsOf(directory: string, id: string, caller = {}) {
  const cluster = readClusterFile(join(directory, 'cluster.yaml'));
  return readSettings(environmentOfOneNode(cluster, findNode(cluster, id), caller));
}

describe('latchkey init', () => {
  it('writes certificates and listeners for names, IPv4 and IPv6', async () => {
    const directory = await init('--hosts', 'Node1.Example.com., 192.0.2.2,[2001:DB8:0::3]', '--san', 'bücher.example');
    expect(certificateIn(directory, 'node-n1.crt').checkHost('node1.example.com')).toBeDefined();
    expect(certificateIn(directory, 'node-n2.crt').checkIP('192.0.2.2')).toBeDefined();
    expect(certificateIn(directory, 'node-n2.crt').checkHost('node1.example.com')).toBeUndefined();
    expect(certificateIn(directory, 'node-n3.crt').checkIP('2001:db8::3')).toBeDefined();
    expect(certificateIn(directory, 'node-n3.crt').checkHost('xn--bcher-kva.example')).toBeDefined();
    const nodes = ['n1', 'n2', 'n3'].map((id) => settingsOf(directory, id));
    expect(nodes.map(({ clientHost }) => clientHost)).toEqual(['0.0.0.0', '192.0.2.2', '2001:db8::3']);
    for (const node of nodes) {
      expect(node).toMatchObject({ clientTls: { mode: 'required' }, peerTls: { mode: 'required' } });
      expect([node.bootstrapToken?.length, node.encryptionKeys?.size]).toEqual([64, 1]);
    }
  });

  it.each([
    [[], true],
    [['--storage', 'postgres'], false],
  ])('recommends Postgres for production unless it was chosen: %j', async (flags, recommends) => {
    const { text } = await latchkey(awkwardDirectory(), 'init', '--hosts', 'localhost', ...flags);
    expect(text).toContain('Wrote cluster');
    expect(text.includes('For production, Postgres is recommended')).toBe(recommends);
  });

  it('lets only the owner read anything but certificates', { tags: ['linux'] }, async () => {
    const directory = await init('--hosts', 'localhost');
    const isPrivate = (name: string): boolean => (statSync(join(directory, name)).mode & 0o777) === 0o600;
    expect(readdirSync(directory).filter((name) => !name.endsWith('.crt') && isPrivate(name))).toEqual([
      'admin-token',
      'ca.key',
      'cluster.yaml',
      'encryption-keys',
      'node-n1.key',
      'peer-secret',
    ]);
  });

  it.each(['cluster.yaml', 'ca.key', 'node-n2.crt'])('writes nothing if %s exists', async (name) => {
    const directory = awkwardDirectory();
    writeFileSync(join(directory, name), 'mine');
    const result = await latchkey(directory, 'init', '--hosts', 'localhost,localhost');
    expect(result).toEqual({ code: 2, text: expect.stringContaining(`${name} already exists`) });
    expect(contentsOf(directory)).toEqual({ [name]: 'mine' });
  });

  it('undoes a set of files when one cannot be written', () => {
    const directory = awkwardDirectory();
    const files = ['first', 'missing/second'].map((name) => ({ path: join(directory, name), text: 'new' }));
    expect(() => createFiles(directory, files, '')).toThrow('cannot write to');
    expect(contentsOf(directory)).toEqual({});
    writeFileSync(join(directory, 'first'), 'old');
    expect(() => replaceFiles(directory, files)).toThrow('cannot write to');
    expect(contentsOf(directory)).toEqual({ first: 'old' });
  });

  it.each([
    ['a.example:7301', 'without scheme or port'],
    ['https://a.example', 'without scheme or port'],
    ['192.0.2', 'not a valid name'],
    ['*.example', 'not a valid name'],
    ['a%41', 'not a valid name'],
    ['0.0.0.0', 'not reachable'],
    [',', 'no hosts'],
    ['n2.peer.latchkey.internal', 'reserved'],
    ['a,b,c,d,e,f,g,h', 'at most 7 nodes'],
    ['a,a --peer-port=7302', 'overlap'],
  ])('refuses --hosts %s', async (args, problem) => {
    const directory = awkwardDirectory();
    const result = await latchkey(directory, 'init', '--hosts', ...args.split(' '));
    expect(result).toEqual({ code: 2, text: expect.stringContaining(problem) });
    expect(contentsOf(directory)).toEqual({});
  });
});

describe('the security fields of a cluster file', () => {
  const file = (tls: string, nodeTls: string): string =>
    `clusterId: shop\n${tls}\nnodes:\n  - { id: n1, peerUrl: "localhost:7401", ${nodeTls} }`;
  const own = 'tls: { certFile: a.crt, keyFile: a.key }';

  it('are written as they were read, and demand client certificates unless they say otherwise', () => {
    const cluster = parseClusterFile(file('previousSecretFile: old\ntls: { caFile: ca.crt }', own), '/etc/c.yaml');
    expect(cluster.tls?.clientMode).toBe('mutual');
    expect(parseClusterFile(renderClusterFile(cluster, '/etc/c.yaml'), '/etc/c.yaml')).toEqual(cluster);
  });

  it.each([
    ['tls: { caFile: ca.crt }', '', 'nodes[0].tls: is missing'],
    ['', own, 'c.yaml: tls: is missing'],
    ['tls: { caFile: ca.crt, peerMode: mutual }', own, 'tls.peerMode: must be one of optional, required'],
    ['tls: { caFile: ca.crt, mode: mutual }', own, 'tls.mode: unknown field'],
  ])('refuse "%s" with "%s"', (tls, nodeTls, problem) => {
    expect(() => parseClusterFile(file(tls, nodeTls), 'c.yaml')).toThrow(problem);
  });

  it('never lose the bootstrap token to an empty variable or file', async () => {
    const directory = await init('--hosts', 'localhost');
    const token = readFileSync(join(directory, 'admin-token'), 'utf8').trim();
    for (const name of ['LATCHKEY_BOOTSTRAP_TOKEN', 'LATCHKEY_BOOTSTRAP_TOKEN_FILE'])
      expect(settingsOf(directory, 'n1', { [name]: '' }).bootstrapToken).toBe(token);
    expect(settingsOf(directory, 'n1', { LATCHKEY_BOOTSTRAP_TOKEN: 'x'.repeat(32) }).bootstrapToken).toMatch(/^x+$/);
    writeFileSync(join(directory, 'admin-token'), '\n');
    expect(() => settingsOf(directory, 'n1')).toThrow('admin-token is empty');
    writeFileSync(join(directory, 'admin-token'), 'short');
    expect(() => settingsOf(directory, 'n1')).toThrow('LATCHKEY_BOOTSTRAP_TOKEN: must be 32 to 256');
  });
});

describe('latchkey cert', () => {
  it('replaces a certificate only with --renew, and keeps its hosts', async () => {
    const directory = await init('--hosts', 'a.example', '--san', '2001:db8::1,192.0.2.1');
    const before = certificateIn(directory, 'node-n1.crt');
    const refused = await latchkey(directory, 'cert', 'node', 'n1', '--hosts', 'b.example');
    expect(refused).toEqual({ code: 2, text: expect.stringContaining('add --renew') });
    expect(await latchkey(directory, 'cert', 'node', 'n1', '--renew', '--days', '700')).toMatchObject({ code: 0 });
    const after = certificateIn(directory, 'node-n1.crt');
    expect(after.subjectAltName).toBe(before.subjectAltName);
    expect(Math.round((Date.parse(after.validTo) - Date.parse(before.validTo)) / 86_400_000)).toBe(700 - 365);
    expect(settingsOf(directory, 'n1').peerTls).not.toBeNull();
  });

  it('names what is wrong with the CA', async () => {
    const directory = awkwardDirectory();
    const issue = async (): Promise<string> => (await latchkey(directory, 'cert', 'client', 'billing')).text;
    expect(await issue()).toContain('ca.crt does not exist');
    await latchkey(directory, 'cert', 'ca');
    expect((await latchkey(directory, 'cert', 'ca')).text).toContain('a CA is never replaced');
    await latchkey(directory, 'cert', 'client', 'other');
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    writeFileSync(join(directory, 'ca.key'), privateKey.export({ type: 'pkcs8', format: 'pem' }));
    expect(await issue()).toContain('ca.key is not the key of');
    for (const kind of ['crt', 'key'])
      copyFileSync(join(directory, `client-other.${kind}`), join(directory, `ca.${kind}`));
    expect(await issue()).toContain('is not a CA certificate');
  });
});
