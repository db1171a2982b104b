import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Credentials } from '@latchkey/sdk-core';
import { CertificateDirectory, DEFAULT_CERTIFICATE_DAYS } from '../certificates/certificate-directory.js';
import { loadCredentials } from '../client/credentials.js';
import type { ClusterDescription } from '../cluster/cluster-description.js';
import { createFiles, replaceFiles } from '../files/file-set.js';
import { adminTokenFile, newCredentials, newSecret } from '../init/secure-cluster.js';
import type { DataDirectory } from './data-directory.js';

/** The directory of the certificates and admin token. `--fresh` keeps it, so that browsers keep trusting the CA. */
export const credentialDirectory = (data: DataDirectory): CertificateDirectory =>
  new CertificateDirectory(join(data.root, 'credentials'));

/** Creates the CA and the admin token once. The nodes get new certificates at each start, so these never need renewing. */
export async function ensureCredentials(data: DataDirectory, { nodes }: ClusterDescription): Promise<void> {
  const directory = credentialDirectory(data);
  if (!existsSync(directory.authority.certFile))
    createFiles(directory.root, await newCredentials(directory), 'restore ca.crt, or delete the whole directory');
  // If the cluster has a token already, it refuses this one, and `up` says so.
  const tokenFile = adminTokenFile(directory);
  if (!existsSync(tokenFile)) replaceFiles(directory.root, [{ path: tokenFile, text: newSecret() }]);
  const issued = await Promise.all(nodes.map(({ id }) => directory.issueNode(id, [], DEFAULT_CERTIFICATE_DAYS)));
  replaceFiles(directory.root, issued.flat());
}

/** What `up` presents to its own nodes. */
export function adminCredentials({ tls, bootstrapTokenFile }: ClusterDescription): Credentials {
  const none = { token: undefined, cert: undefined, key: undefined };
  return loadCredentials({ ...none, ca: tls?.caFile, tokenFile: bootstrapTokenFile });
}
