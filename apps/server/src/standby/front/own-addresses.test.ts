import type { NetworkInterfaceInfo } from 'node:os';
import { expect, it } from 'vitest';
import { ownAddresses } from './own-addresses.js';

const COMMON = { netmask: '', mac: '', cidr: null, internal: false };
const lo: NetworkInterfaceInfo[] = [{ ...COMMON, family: 'IPv4', address: '127.0.0.1', internal: true }];
const eth0: NetworkInterfaceInfo[] = [
  { ...COMMON, family: 'IPv4', address: '192.0.2.1' },
  { ...COMMON, family: 'IPv6', address: '2001:db8::1', scopeid: 0 },
  { ...COMMON, family: 'IPv6', address: 'fe80::1', scopeid: 2 },
];

it.each([
  ['127.0.0.1', '', ['127.0.0.1:7301']],
  ['::1', '', ['[::1]:7301']],
  ['0.0.0.0', '', ['192.0.2.1:7301']],
  ['::', '', ['192.0.2.1:7301', '[2001:db8::1]:7301']],
  ['::', 'a.example', ['a.example:7301']],
  ['::', 'a.example:80', ['a.example:80']],
  ['::', '2001:db8::2', ['[2001:db8::2]:7301']],
  ['::', '[2001:db8::2]', ['[2001:db8::2]:7301']],
  ['::', '[2001:db8::2]:80', ['[2001:db8::2]:80']],
])('a process on %s that advertises %j publishes %j', (address, advertised, expected) => {
  expect(ownAddresses({ address, family: '', port: 7301 }, advertised, () => ({ lo, eth0 }))).toEqual(expected);
});

it('publishes loopback on a machine without a network', () => {
  expect(ownAddresses({ address: '0.0.0.0', family: '', port: 7301 }, '', () => ({ lo }))).toEqual(['127.0.0.1:7301']);
});
