// Node's OpenSSL checks revocation lists for every certificate except a self-signed one, which libpq checks too.
// Import this module lazily: the X.509 library is slow to load, and few addresses have such lists.
import 'reflect-metadata';
import { checkServerIdentity, type ConnectionOptions, type DetailedPeerCertificate } from 'node:tls';
import { X509Certificate, X509Crl } from '@peculiar/x509';

/** The lists are the operator's own files, and may be long. */
const UNLIMITED = { berOptions: { maxNodes: Infinity, maxContentLength: Infinity } };

/** The lists of the last connection, by their text. Parsing a long one would stall the node at each reconnection. */
let parsed: ReadonlyMap<string, X509Crl> = new Map();

const failure = (code: string, message: string): Error => Object.assign(new Error(message), { code });

/** Adds the check of the self-signed certificate at the top of the chain. `crl` has one list in each item. */
export function withRootRevocation(options: ConnectionOptions): ConnectionOptions {
  const texts = [options.crl ?? []].flat().map(String);
  parsed = new Map(texts.map((text) => [text, parsed.get(text) ?? new X509Crl(text, UNLIMITED)]));
  const [lists, checkName] = [[...parsed.values()], options.checkServerIdentity ?? checkServerIdentity];
  return {
    ...options,
    // Node passes the whole chain, although its types name only the first certificate.
    checkServerIdentity: (host, chain) => refusalOf(chain as DetailedPeerCertificate, lists) ?? checkName(host, chain),
  };
}

/** The error has the code that OpenSSL would give. */
function refusalOf(chain: DetailedPeerCertificate, lists: readonly X509Crl[]): Error | undefined {
  const { issuerCertificate, raw } = chain;
  if (issuerCertificate !== undefined && issuerCertificate !== chain) return refusalOf(issuerCertificate, lists);
  const root = new X509Certificate(new Uint8Array(raw));
  if (root.issuer !== root.subject) return undefined;
  const own = lists.filter(({ issuer }) => issuer === root.issuer);
  if (own.length === 0) return failure('UNABLE_TO_GET_CRL', 'unable to get certificate CRL');
  if (own.some((list) => list.findRevoked(root) !== null)) return failure('CERT_REVOKED', 'certificate revoked');
  const hasExpired = ({ nextUpdate }: X509Crl): boolean => nextUpdate !== undefined && nextUpdate < new Date();
  return own.every(hasExpired) ? failure('CRL_HAS_EXPIRED', 'CRL has expired') : undefined;
}
