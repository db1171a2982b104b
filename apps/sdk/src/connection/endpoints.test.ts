import { describe, expect, it } from 'vitest';
import { readEndpoints } from './endpoints.js';

describe('the endpoints option', () => {
  it.each<[unknown, string]>([
    [['http://proxy/staging/'], 'http://proxy/staging'],
    [[' HTTPS://Proxy:443/A/b\r\n'], 'https://proxy/A/b'],
    [['localhost:7301', 'http://localhost:7301/'], 'http://localhost:7301'],
    [['[::1]:7301', '7302'], 'http://[::1]:7301 http://[::1]:7302'],
    [['wss://a/x', 'ws://b:1'], 'https://a/x http://b:1'],
    ['https://a:1/x,2, node_b:3,', 'https://a:1/x https://a:2/x http://node_b:3'],
    [new URL('http://a:1/x'), 'http://a:1/x'],
  ])('reads %j', (option, expected) => expect(readEndpoints(option).join(' ')).toBe(expected));

  it.each([undefined, '', '7301', '::1:7301', 'a:99999', 'ftp://a', 'http//a', '/path', 7301])('refuses %j', (item) => {
    expect(() => readEndpoints([item])).toThrow(expect.objectContaining({ field: 'endpoints' }));
  });

  it('keeps a password out of its error', () => {
    expect(() => readEndpoints('postgres://lk:secret@db/x')).toThrow('"postgres://***@db/x"');
  });
});
