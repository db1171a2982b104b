import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { CertificateDirectory } from '../certificates/certificate-directory.js';
import type { ClusterDescription } from '../cluster/cluster-description.js';
import type { NewFile } from '../files/file-set.js';

const SECRET_BYTES = 32;

/** The content of a file with a peer secret or a bootstrap token. */
export const newSecret = (): string => `${randomBytes(SECRET_BYTES).toString('hex')}\n`;

export const adminTokenFile = ({ root }: CertificateDirectory): string => join(root, 'admin-token');

/** A new CA and a new admin token. */
export async function newCredentials(directory: CertificateDirectory): Promise<NewFile[]> {
  return [...(await directory.createAuthority()), { path: adminTokenFile(directory), text: newSecret() }];
}

/** Turns on TLS for both ports, and authentication, with the files of `directory`. */
export function secured(cluster: ClusterDescription, directory: CertificateDirectory): ClusterDescription {
  return {
    ...cluster,
    bootstrapTokenFile: adminTokenFile(directory),
    tls: { caFile: directory.authority.certFile, clientMode: 'required', peerMode: 'required' },
    nodes: cluster.nodes.map((node) => ({ ...node, tls: directory.node(node.id) })),
  };
}
