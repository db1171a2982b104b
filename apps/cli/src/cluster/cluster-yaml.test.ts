import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { decodeText } from '@latchkey/text';
import type { ClusterDescription } from './cluster-description.js';
import { parseClusterFile } from './cluster-file.js';

const CLEAN = `clusterId: shop
nodes:
  - id: n1
    peerUrl: http://a:7401
    client: { host: 127.0.0.1, port: 7301 }
    join: false
`;
const CLIENT = '{ host: 127.0.0.1, port: 7301 }';
const read = (content: string | Buffer): ClusterDescription =>
  parseClusterFile(decodeText(Buffer.from(content)), 'c.yaml');

describe('a cluster file as people save it', () => {
  it.each([
    ['a quoted port', CLEAN.replace('7301', '"7301"')],
    ['a quoted boolean', CLEAN.replace('false', '"false"')],
    ['a YAML 1.1 boolean', CLEAN.replace('false', 'No')],
    ['no-break spaces', CLEAN.replaceAll(' ', '\u00a0').replaceAll('\n', '\u00a0\n')],
    ['CR line ends', CLEAN.replaceAll('\n', '\r')],
    ['UTF-16LE', Buffer.from(`\ufeff${CLEAN}`, 'utf16le')],
    ['UTF-16BE', Buffer.from(`\ufeff${CLEAN}`, 'utf16le').swap16()],
    ['a merge key', CLEAN.replace('port: 7301', '<<: { port: 7301 }')],
    ['a peer without a scheme', CLEAN.replace('http://', '')],
    ['a listener as host:port', CLEAN.replace(CLIENT, '127.0.0.1:7301')],
    ['a listener as a URL', CLEAN.replace(CLIENT, 'http://127.0.0.1:7301/')],
    ['a listener as a port', CLEAN.replace(CLIENT, '7301')],
    ['the default listener', CLEAN.replace(CLIENT, '')],
  ])('reads %s like the clean file', (_form, content) => {
    expect(read(content)).toEqual(read(CLEAN));
  });

  it('accepts the example of the manual', () => {
    const example = /```yaml.*\n([^`]+)/.exec(readFileSync('docs/reference/node-settings.md', 'utf8'))?.[1] ?? '';
    expect(read(example).nodes).toHaveLength(3);
  });

  it('keeps a no-break space inside a value', () => {
    expect(read(`secret:\u00a0a\u00a0b\n${CLEAN}`).secret).toEqual({ kind: 'inline', value: 'a\u00a0b' });
  });

  it.each([
    ['http://[::1]:7401', { host: '::1', port: 7401 }],
    ['http://a:80', { host: 'a', port: 80 }],
  ])('derives a bindable listener from %s', (url, listener) => {
    expect(read(CLEAN.replace('http://a:7401', url)).nodes[0]?.peerListen).toEqual(listener);
  });

  it('warns when YAML respells a number', () => {
    const warnings: string[] = [];
    parseClusterFile(CLEAN.replace('shop', '007'), 'c.yaml', (message) => warnings.push(message));
    expect(warnings).toEqual([expect.stringMatching(/^c.yaml:1: .*quote it/)]);
  });

  it.each([
    ['c.yaml:1: remove the Markdown code fence', '```yaml\n' + CLEAN + '```'],
    ['the file is empty', ''],
    ['c.yaml:1: typographic quote', CLEAN.replace('shop', '“shop”')],
    ['c.yaml:3: invisible character U+200B', CLEAN.replace('n1', 'n1\u200b')],
    ['save the file as UTF-8', Buffer.from(`secret: é\n${CLEAN}`, 'latin1')],
    ['client.host: must be a host name or IP address', CLEAN.replace('127.0.0.1', '127.0.0.1:1')],
  ])('reports %s', (message, content) => {
    expect(() => read(content)).toThrow(message);
  });
});
