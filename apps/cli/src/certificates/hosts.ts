import { isIP, isIPv6 } from 'node:net';
import { domainToASCII } from 'node:url';
import { PEER_DOMAIN } from '@latchkey/tls';
import { usageError } from '../cli-error.js';

const MAX_HOSTS = 32;
const MAX_NAME_LENGTH = 253;
const NAME = /^\w[\w-]{0,62}(\.\w[\w-]{0,62})*$/;

/**
 * Parses a list of host names and IP addresses into the spelling that a client compares with a certificate.
 * @param previous the hosts of an earlier use of the same flag
 * @throws CliError (usage)
 */
export function parseHosts(text: string, previous: readonly string[] = []): string[] {
  const parts = text.split(/[,\s]+/).filter((part) => part !== '');
  if (parts.length === 0) throw usageError('no hosts given; example: node1.example.com,10.0.0.2');
  if (previous.length + parts.length > MAX_HOSTS) throw usageError(`more than ${MAX_HOSTS} hosts`);
  return [...previous, ...parts.map(parseHost)];
}

function parseHost(text: string): string {
  const refuse = (problem: string): Error => usageError(`host "${text}" ${problem}`);
  const bare = text.replace(/^\[(.*)\]$|^(.*)\.$/, '$1$2');
  const host = isIPv6(bare) ? domainToASCII(`[${bare}]`).slice(1, -1) : domainToASCII(bare);
  if (/[:/?#\\]/.test(bare) && !isIPv6(bare)) throw refuse('must be a name or IP address without scheme or port');
  // A URL parser reads "10.0.1" as 10.0.0.1, which is more likely a typing error.
  const isValid = isIP(host) === 0 ? NAME.test(host) && host.length <= MAX_NAME_LENGTH : isIP(bare) !== 0;
  if (!isValid || bare.includes('%')) throw refuse('is not a valid name or IP address');
  if (host === '0.0.0.0' || host === '::') throw refuse('is not reachable; give the address that others connect to');
  if (host.endsWith(PEER_DOMAIN)) throw refuse('is in the domain that is reserved for node ids');
  return host;
}
