import { isIPv6, type AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { urlHost } from '../../settings/addresses.js';
import { MAX_ADDRESSES } from './limits.js';

const LOOPBACK_OF_WILDCARD: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' };

/** Where a client on this machine connects, as `host:port`. */
export const localAddressOf = ({ address, port }: AddressInfo): string =>
  `${urlHost(LOOPBACK_OF_WILDCARD[address] ?? address)}:${port}`;

/** Where other processes may reach this one, each as `host:port`. A wrong one is harmless, because the handshake fails there. */
export function ownAddresses(
  bound: AddressInfo,
  advertised: string = '',
  interfaces: typeof networkInterfaces = networkInterfaces,
): string[] {
  const withPort = (host: string): string => `${urlHost(host)}:${bound.port}`;
  if (advertised !== '') return [!isIPv6(advertised) && /:\d+$/.test(advertised) ? advertised : withPort(advertised)];
  if (!(bound.address in LOOPBACK_OF_WILDCARD)) return [withPort(bound.address)];
  const addresses = Object.values(interfaces())
    .flatMap((each) => each ?? [])
    // An address with a scope means nothing on another machine.
    .filter(({ internal, family, scopeid }) => !internal && (family === 'IPv4' || (bound.address === '::' && !scopeid)))
    .map(({ address }) => withPort(address));
  return addresses.length === 0 ? [localAddressOf(bound)] : addresses.slice(0, MAX_ADDRESSES);
}
