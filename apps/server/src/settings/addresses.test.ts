import { describe, expect, it } from 'vitest';
import { parsePeers } from './list-settings.js';
import { readSettings } from './read-settings.js';

const BASE = { LATCHKEY_STORAGE: 'memory', LATCHKEY_PEER_SECRET: 'only-for-this-test' };

describe('addresses in settings', () => {
  it.each(['::1', '[::1]'])('binds and advertises the IPv6 host %s', (host) => {
    const settings = readSettings({ ...BASE, LATCHKEY_CLIENT_HOST: host, LATCHKEY_PEER_HOST: host });
    expect(settings).toMatchObject({ clientHost: '::1', peerHost: '::1' });
    expect([...settings.peers.values()]).toEqual(['http://[::1]:7401']);
  });

  it.each(['a:7301', 'http://a'])('explains why %s is not a host', (host) => {
    expect(() => readSettings({ ...BASE, LATCHKEY_CLIENT_HOST: host })).toThrow('without scheme or port');
  });

  it('accepts peers without a scheme and with spaces', () => {
    expect([...parsePeers('n1 = a:1, n2=[::1]:2, n3=HTTP://C:3/').values()]).toEqual([
      'http://a:1',
      'http://[::1]:2',
      'http://c:3',
    ]);
  });
});
