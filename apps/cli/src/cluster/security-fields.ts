import { dirname, relative, resolve } from 'node:path';
import type { ClusterDescription, ClusterSecurity, NodeDescription } from './cluster-description.js';
import type { FieldReader } from './field-reader.js';

const SECRET_FILES = [
  ['previousSecretFile', 'LATCHKEY_PREVIOUS_PEER_SECRET_FILE'],
  ['encryptionKeysFile', 'LATCHKEY_ENCRYPTION_KEYS_FILE'],
  ['bootstrapTokenFile', 'LATCHKEY_BOOTSTRAP_TOKEN_FILE'],
] as const;

/** Reads `tls` and the paths of the secrets. The node reads the files, so a machine needs only its own. */
export function readSecurity(file: FieldReader, path: string): ClusterSecurity {
  const secrets = SECRET_FILES.flatMap(([field]) =>
    file.optionalText(field) === null ? [] : [[field, readPath(file, field, path)] as const],
  );
  const fields = file.mapping('tls');
  if (fields === null) return Object.fromEntries(secrets);
  const tls = {
    caFile: readPath(fields, 'caFile', path),
    clientMode: readMode(fields, 'clientMode', ['optional', 'required', 'mutual']) ?? 'mutual',
    peerMode: readMode(fields, 'peerMode', ['optional', 'required']) ?? 'required',
  };
  fields.end();
  return { ...Object.fromEntries(secrets), tls };
}

/** Every node has a certificate or none has: a forgotten one must not leave a node in plaintext. */
export function readNodeTls(node: FieldReader, file: FieldReader, path: string): Pick<NodeDescription, 'tls'> {
  const fields = node.mapping('tls');
  if (fields === null) {
    if (file.has('tls')) throw node.error('tls', 'is missing; with TLS, every node needs a certFile and a keyFile');
    return {};
  }
  if (!file.has('tls')) throw file.error('tls', 'is missing; the certificates of the nodes need a caFile');
  const tls = { certFile: readPath(fields, 'certFile', path), keyFile: readPath(fields, 'keyFile', path) };
  fields.end();
  return { tls };
}

const readPath = (fields: FieldReader, field: string, path: string): string =>
  resolve(dirname(path), fields.text(field));

function readMode<Mode extends string>(fields: FieldReader, field: string, modes: readonly Mode[]): Mode | undefined {
  const text = fields.optionalText(field);
  const mode = modes.find((each) => each === text);
  if (text !== null && mode === undefined)
    throw fields.error(field, `must be one of ${modes.join(', ')}, got "${text}"`);
  return mode;
}

/** The fields that `readSecurity` reads back. */
export function renderSecurity(security: ClusterSecurity, path: string): object {
  const { tls } = security;
  const secrets = SECRET_FILES.map(([field]) => [field, security[field] && relative(dirname(path), security[field])]);
  return { ...Object.fromEntries(secrets), tls: tls && { ...tls, caFile: relative(dirname(path), tls.caFile) } };
}

export function renderNodeTls({ tls }: NodeDescription, path: string): object | undefined {
  return tls && { certFile: relative(dirname(path), tls.certFile), keyFile: relative(dirname(path), tls.keyFile) };
}

/** One certificate serves both ports of a node. */
export function securitySettings(cluster: ClusterDescription, node: NodeDescription): Record<string, string> {
  const settings: Record<string, string> = {};
  for (const [field, variable] of SECRET_FILES) if (cluster[field] !== undefined) settings[variable] = cluster[field];
  if (cluster.tls === undefined || node.tls === undefined) return settings;
  for (const [port, mode] of Object.entries({ CLIENT: cluster.tls.clientMode, PEER: cluster.tls.peerMode })) {
    settings[`LATCHKEY_${port}_TLS_CERT_FILE`] = node.tls.certFile;
    settings[`LATCHKEY_${port}_TLS_KEY_FILE`] = node.tls.keyFile;
    settings[`LATCHKEY_${port}_TLS_CA_FILE`] = cluster.tls.caFile;
    settings[`LATCHKEY_${port}_TLS_MODE`] = mode;
  }
  return settings;
}
