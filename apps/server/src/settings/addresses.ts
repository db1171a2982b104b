import { BlockList, isIPv6 } from 'node:net';
import { SettingsError } from './settings-error.js';

const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8);
LOOPBACK.addAddress('::1', 'ipv6');

/** Names other than `localhost` are not resolved, and count as reachable from elsewhere. */
export const isLoopback = (host: string): boolean =>
  host.toLowerCase() === 'localhost' || LOOPBACK.check(host, isIPv6(host) ? 'ipv6' : 'ipv4');

/** A host as `listen` takes it: IPv6 without brackets. @throws SettingsError */
export function listenHost(text: string, variable: 'LATCHKEY_CLIENT_HOST' | 'LATCHKEY_PEER_HOST'): string {
  const host = text.replace(/^\[(.*)\]$/, '$1');
  if (/[:/]/.test(host) && !isIPv6(host)) {
    throw new SettingsError(
      variable,
      `must be a host name or IP address without scheme or port, got ${JSON.stringify(text)}`,
    );
  }
  return host;
}

/** A host as a URL contains it: IPv6 in brackets. */
export const urlHost = (host: string): string => (isIPv6(host) ? `[${host}]` : host);
