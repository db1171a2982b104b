import { isIPv6 } from 'node:net';
import type { Environment } from './environment.js';
import { SettingsError } from './settings-error.js';
import type { NodeSettings } from './settings.js';

/** @throws SettingsError unless standbys are off, or the node is the only member and on Postgres */
export function readStandby(
  { LATCHKEY_STANDBY, LATCHKEY_ADVERTISE_ADDRESS: address }: Environment,
  { storage, transport, peers, joiningPeers }: NodeSettings,
): Partial<NodeSettings> {
  if (LATCHKEY_STANDBY !== 'true') {
    if (address !== '') throw new SettingsError('LATCHKEY_ADVERTISE_ADDRESS', 'needs LATCHKEY_STANDBY=true');
    return {};
  }
  if (storage !== 'postgres') throw new SettingsError('LATCHKEY_STANDBY', 'needs LATCHKEY_STORAGE=postgres');
  if (peers.size + joiningPeers.size > 1 || transport !== 'socketio')
    throw new SettingsError(
      'LATCHKEY_STANDBY',
      'is for a cluster of one node; remove it, or remove LATCHKEY_PEERS, LATCHKEY_JOINING_PEERS and LATCHKEY_TRANSPORT',
    );
  return { standby: true, ...(address !== '' && { advertiseAddress: checkedAddress(address) }) };
}

function checkedAddress(text: string): string {
  const address = isIPv6(text) ? `[${text}]` : text;
  if (/^([\w.-]{1,253}|\[[\da-f:.]+\])(:[1-9]\d*)?$/i.test(address) && URL.canParse(`http://${address}`))
    return address;
  throw new SettingsError('LATCHKEY_ADVERTISE_ADDRESS', 'must be a host, or a host and port such as 10.0.0.5:7301');
}
