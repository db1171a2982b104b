import { X509Certificate } from 'node:crypto';
import { join, resolve } from 'node:path';
import { PEER_DOMAIN, readCertificates, readKeyPair, TlsFileError, whyChainFails } from '@latchkey/tls';
import { usageError } from '../cli-error.js';
import type { CertificateFiles } from '../cluster/cluster-description.js';
import type { NewFile } from '../files/file-set.js';
import type { PemPair } from './authority.js';

export const DEFAULT_CERTIFICATE_DAYS = 365;
export const AUTHORITY_DAYS = 3_650;
/** For health checks and commands on the node's own machine. */
const LOCAL_HOSTS: readonly string[] = ['localhost', '127.0.0.1'];

/** Names and issues the certificates of a directory that holds a CA. It writes nothing itself. */
export class CertificateDirectory {
  readonly root: string;
  readonly authority: CertificateFiles;
  #pair: PemPair | null = null;
  /** The CA and its issuers, if it was read from its file. */
  #chain: readonly X509Certificate[] | null = null;

  constructor(path: string) {
    this.root = resolve(path);
    this.authority = this.#files('ca');
  }

  node(id: string): CertificateFiles {
    return this.#files(`node-${id}`);
  }

  client(name: string): CertificateFiles {
    return this.#files(`client-${name}`);
  }

  /** Certificates that this object issues afterwards are signed by the new CA. */
  async createAuthority(): Promise<NewFile[]> {
    const { createAuthority, validForDays } = await import('./authority.js');
    this.#pair = await createAuthority(validForDays(AUTHORITY_DAYS));
    return contents(this.authority, this.#pair);
  }

  async issueNode(id: string, hosts: readonly string[], days: number): Promise<NewFile[]> {
    const { issueNodeCertificate, validForDays } = await import('./authority.js');
    const node = { id, hosts: [...hosts, ...LOCAL_HOSTS] };
    const issued = await issueNodeCertificate(this.#readAuthority(), node, validForDays(days));
    return contents(this.node(id), await this.#verified(issued, ['server', 'client']));
  }

  async issueClient(name: string, days: number): Promise<NewFile[]> {
    const { issueClientCertificate, validForDays } = await import('./authority.js');
    const issued = await issueClientCertificate(this.#readAuthority(), name, validForDays(days));
    return contents(this.client(name), await this.#verified(issued, ['client']));
  }

  /** The names and addresses in a node's current certificate, expired or not. */
  hostsOf(id: string): string[] {
    const [{ subjectAltName = '' }] = orUsageError(() => readCertificates(this.node(id).certFile, 'cert'));
    return subjectAltName
      .split(', ')
      .flatMap((name) => /^(?:DNS|IP Address):(.*)/.exec(name)?.[1] ?? [])
      .filter((host) => !host.endsWith(PEER_DOMAIN) && !LOCAL_HOSTS.includes(host));
  }

  /** A CA of another tool may have limits that make the new certificate useless. */
  async #verified(issued: PemPair, roles: readonly ('server' | 'client')[]): Promise<PemPair> {
    if (this.#chain === null) return issued;
    const problem = await whyChainFails(
      { certificate: new X509Certificate(issued.cert), key: issued.key },
      this.#chain,
      roles,
    );
    if (problem !== null)
      throw usageError(`the CA in ${this.authority.certFile} cannot issue this certificate, which ${problem}`);
    return issued;
  }

  #readAuthority(): PemPair {
    if (this.#pair !== null) return this.#pair;
    const { certFile, keyFile } = this.authority;
    const { certificate, intermediates, key } = orUsageError(
      () => readKeyPair(certFile, keyFile),
      'cannot use the CA of "latchkey init" or "latchkey cert ca": ',
    );
    if (!certificate.ca)
      throw usageError(`${certFile} is not a CA certificate: it needs CA:TRUE and, if it has a key usage, keyCertSign`);
    if (key.asymmetricKeyDetails?.namedCurve !== 'prime256v1')
      throw usageError(`${keyFile} is not an ECDSA P-256 key; issue certificates with the tool that created this CA`);
    this.#chain = [certificate, ...intermediates];
    return (this.#pair = { cert: String(certificate), key: key.export({ type: 'pkcs8', format: 'pem' }) });
  }

  #files(name: string): CertificateFiles {
    return { certFile: join(this.root, `${name}.crt`), keyFile: join(this.root, `${name}.key`) };
  }
}

const contents = ({ certFile, keyFile }: CertificateFiles, { cert, key }: PemPair): NewFile[] => [
  { path: certFile, text: cert, isPublic: true },
  { path: keyFile, text: key },
];

function orUsageError<Result>(read: () => Result, context: string = ''): Result {
  try {
    return read();
  } catch (error) {
    throw error instanceof TlsFileError ? usageError(context + error.message) : error;
  }
}
