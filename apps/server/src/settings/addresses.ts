import { isIPv6 } from 'node:net';
import { SettingsError } from './settings-error.js';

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
