// Import this module lazily: the X.509 library takes longer to load than most commands take to run.
import 'reflect-metadata';
import { createPrivateKey, KeyObject, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import { peerName } from '@latchkey/tls';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const DAY_MS = 86_400_000;
/** A new certificate is valid on a host whose clock is behind by this much. */
const BACKDATE_MS = 3_600_000;
const MAX_COMMON_NAME_LENGTH = 64;

export type PemPair = { readonly cert: string; readonly key: string };
export type Validity = { readonly notBefore: Date; readonly notAfter: Date };

export function validForDays(days: number): Validity {
  return { notBefore: new Date(Date.now() - BACKDATE_MS), notAfter: new Date(Date.now() + days * DAY_MS) };
}

export async function createAuthority(validity: Validity): Promise<PemPair> {
  const keys = await generateKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    // Unique, so that an old and a new CA can share a bundle.
    name: commonName(`Latchkey CA ${randomBytes(4).toString('hex')}`),
    ...validity,
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return pemOf(certificate, keys);
}

/** One certificate serves a node's client port, under `hosts`, and its peer connections. */
export function issueNodeCertificate(
  authority: PemPair,
  { id, hosts }: { readonly id: string; readonly hosts: readonly string[] },
  validity: Validity,
): Promise<PemPair> {
  const names = [...new Set([peerName(id), ...hosts])];
  return issue(authority, `Latchkey node ${id}`.slice(0, MAX_COMMON_NAME_LENGTH), validity, [
    new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
    new x509.SubjectAlternativeNameExtension(names.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }))),
  ]);
}

/** The subject is `CN=<name>`. It can act neither as a server nor as a peer. */
export function issueClientCertificate(authority: PemPair, name: string, validity: Validity): Promise<PemPair> {
  return issue(authority, name, validity, [new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.clientAuth])]);
}

async function issue(
  authority: PemPair,
  name: string,
  validity: Validity,
  extensions: readonly x509.Extension[],
): Promise<PemPair> {
  const issuer = new x509.X509Certificate(authority.cert);
  const issuerKey = createPrivateKey(authority.key).export({ type: 'pkcs8', format: 'der' });
  const keys = await generateKeys();
  const certificate = await x509.X509CertificateGenerator.create({
    subject: commonName(name),
    issuer: issuer.subjectName,
    notBefore: validity.notBefore,
    notAfter: validity.notAfter < issuer.notAfter ? validity.notAfter : issuer.notAfter,
    publicKey: keys.publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', issuerKey, ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      // Copied, because CAs derive their key id in different ways.
      ...issuer
        .getExtensions(x509.SubjectKeyIdentifierExtension)
        .map(({ keyId }) => new x509.AuthorityKeyIdentifierExtension(keyId)),
      ...extensions,
    ],
  });
  return pemOf(certificate, keys);
}

const commonName = (name: string): x509.Name => new x509.Name([{ CN: [{ utf8String: name }] }]);

const generateKeys = (): Promise<webcrypto.CryptoKeyPair> =>
  webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);

function pemOf(certificate: x509.X509Certificate, { privateKey }: webcrypto.CryptoKeyPair): PemPair {
  return {
    cert: `${certificate.toString('pem')}\n`,
    key: KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }),
  };
}
