import { TlsCredentials, TlsFileError, type TlsMode } from '@latchkey/tls';
import type { Environment } from './environment.js';
import { SettingsError } from './settings-error.js';

export type ListenerTls = { readonly credentials: TlsCredentials; readonly mode: TlsMode };

export type TransportSecurity = {
  /** The peer secret. Empty for a single-node cluster that will not grow. */
  readonly peerSecret: string;
  /** Empty unless the secret is being rotated. */
  readonly previousPeerSecret: string;
  /** Null for a port without TLS. */
  readonly clientTls: ListenerTls | null;
  readonly peerTls: ListenerTls | null;
  readonly certificates?: readonly TlsCredentials[];
};

/** Reads the peer secrets and the certificate files of both ports. @throws SettingsError */
export function readTransportSecurity(environment: Environment, hasStockTransport: boolean): TransportSecurity {
  for (const name of ['LATCHKEY_PEER_TLS_CERT_FILE', 'LATCHKEY_PREVIOUS_PEER_SECRET'] as const) {
    if (environment[name] === '') continue;
    if (!hasStockTransport) throw new SettingsError(name, 'is not supported with a transport plug-in');
    if (environment.LATCHKEY_PEER_SECRET === '')
      throw new SettingsError('LATCHKEY_PEER_SECRET', `is needed with ${name}`);
  }
  const clientTls = readListenerTls(environment, 'CLIENT');
  const peerTls = readListenerTls(environment, 'PEER');
  return {
    peerSecret: environment.LATCHKEY_PEER_SECRET,
    previousPeerSecret: environment.LATCHKEY_PREVIOUS_PEER_SECRET,
    clientTls,
    peerTls,
    certificates: [clientTls, peerTls].flatMap((tls) => tls?.credentials ?? []),
  };
}

function readListenerTls(environment: Environment, port: 'CLIENT' | 'PEER'): ListenerTls | null {
  const prefix = `LATCHKEY_${port}_TLS` as const;
  const names = {
    cert: `${prefix}_CERT_FILE`,
    key: `${prefix}_KEY_FILE`,
    ca: `${prefix}_CA_FILE`,
    mode: `${prefix}_MODE`,
  } as const;
  const given = Object.values(names).findLast((name) => environment[name] !== '');
  if (given === undefined) return null;
  const caFile = environment[names.ca] || null;
  // An operator who names a CA expects it to keep others out.
  const mode = environment[names.mode] || (caFile === null ? 'required' : 'mutual');
  const needed = [names.cert, names.key, ...(port === 'PEER' || mode === 'mutual' ? [names.ca] : [])];
  const missing = needed.find((name) => environment[name] === '');
  if (missing !== undefined) throw new SettingsError(missing, `is needed with ${given}`);
  const peerId = port === 'PEER' ? environment.LATCHKEY_NODE_ID : null;
  try {
    const files = { certFile: environment[names.cert], keyFile: environment[names.key], caFile, peerId };
    return { credentials: new TlsCredentials(files), mode };
  } catch (error) {
    throw error instanceof TlsFileError ? new SettingsError(names[error.role], error.message) : error;
  }
}
