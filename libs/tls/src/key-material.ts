import type { KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { whyHandshakeFails, type TlsRole } from './handshake.js';
import { whyNotPeer } from './peer-name.js';
import { readCertificates, readPrivateKey, TlsFileError } from './pem-file.js';

const EXTENDED_KEY_USAGE = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

export type TlsFiles = {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string | null;
  /** On the peer port: the node that the certificate must identify. */
  readonly peerId: string | null;
};

export type KeyPair = {
  readonly certificate: X509Certificate;
  /** The file's other certificates. */
  readonly intermediates: readonly X509Certificate[];
  readonly key: KeyObject;
};

export type KeyMaterial = {
  readonly certificate: X509Certificate;
  /** The CAs of its own file through which the certificate was issued. */
  readonly issuers: readonly X509Certificate[];
  readonly authorities: readonly X509Certificate[];
  readonly pem: { readonly cert: string; readonly key: string; readonly ca: string[] };
};

/** Reads a currently valid certificate and its key. @throws TlsFileError */
export function readKeyPair(certFile: string, keyFile: string): KeyPair {
  const chain = readCertificates(certFile, 'cert');
  const key = readPrivateKey(keyFile);
  const certificate = chain.find((candidate) => candidate.checkPrivateKey(key));
  if (certificate === undefined)
    throw new TlsFileError('key', `${keyFile} is not the key of the certificate in ${certFile}`);
  const problem = whyNotCurrent(certificate);
  if (problem !== null) throw new TlsFileError('cert', `the certificate in ${certFile} ${problem}`);
  return { certificate, intermediates: chain.filter((other) => other !== certificate), key };
}

/** Reads the files of a listener, and refuses what would otherwise fail only in a handshake. @throws TlsFileError */
export function readKeyMaterial({ certFile, keyFile, caFile, peerId }: TlsFiles): KeyMaterial {
  const { certificate, intermediates, key } = readKeyPair(certFile, keyFile);
  const chain = [certificate, ...intermediates];
  const authorities = caFile === null ? [] : readAuthorities(caFile);
  const check = (problem: string | null): void => {
    if (problem !== null) throw new TlsFileError('cert', `the certificate in ${certFile} ${problem}`);
  };
  // OpenSSL prefers the trusted copy of a CA. Clients have their own.
  const issuers = issuersOf(certificate, peerId === null ? intermediates : [...authorities, ...intermediates]);
  const checkIssuers = (whyNot: (issuer: X509Certificate) => string | null): void => {
    for (const issuer of issuers) {
      const problem = whyNot(issuer);
      check(problem && `was issued under "${issuer.subject.replaceAll('\n', ', ')}", which ${problem}`);
    }
  };
  if (peerId !== null) {
    check(whyNotPeer(certificate.subjectAltName, peerId));
    check(whyNotFor(certificate, 'clientAuth'));
    check(issuers.some((issuer) => authorities.includes(issuer)) ? null : `was not issued by a CA in ${caFile}`);
    checkIssuers((issuer) => whyNotFor(issuer, 'clientAuth') ?? whyNotCurrent(issuer));
    checkIssuers((issuer) => (issuer.ca || issuer.subject === issuer.issuer ? null : 'is not a CA'));
  }
  check(whyNotFor(certificate, 'serverAuth'));
  checkIssuers((issuer) => whyNotFor(issuer, 'serverAuth'));
  const pem = {
    cert: chain.map(String).join(''),
    key: key.export({ type: 'pkcs8', format: 'pem' }),
    ca: authorities.map(String),
  };
  try {
    createSecureContext(pem);
  } catch (error) {
    check(`is refused by OpenSSL: ${String(error instanceof Error && 'reason' in error ? error.reason : error)}`);
  }
  return { certificate, issuers: issuers.filter((issuer) => intermediates.includes(issuer)), authorities, pem };
}

/**
 * For a certificate whose verifiers have their own CAs: assumes that they trust the highest of its issuers in `candidates`.
 * @returns why a handshake in one of `roles` fails all the same, or null
 */
export function whyChainFails(
  { certificate, key }: { readonly certificate: X509Certificate; readonly key: string },
  candidates: readonly X509Certificate[],
  roles: readonly TlsRole[],
): Promise<string | null> {
  const current = candidates.filter((candidate) => whyNotCurrent(candidate) === null);
  const chain = [certificate, ...issuersOf(certificate, current)].map(String);
  return whyHandshakeFails({ cert: chain.join(''), key, ca: chain.slice(-1), allowPartialTrustChain: true }, roles);
}

/** A bundle may keep expired CAs beside a valid one. */
function readAuthorities(caFile: string): X509Certificate[] {
  const all = readCertificates(caFile, 'ca');
  const unexpired = all.filter(({ validTo }) => Date.parse(validTo) >= Date.now());
  if (unexpired.length === 0) throw new TlsFileError('ca', `the CA in ${caFile} ${whyNotCurrent(all[0])}`);
  // Node accepts only chains that end in a self-signed certificate.
  if (!unexpired.some(({ subject, issuer }) => subject === issuer))
    throw new TlsFileError('ca', `${caFile} contains no root CA certificate`);
  return unexpired;
}

/** The chain above a certificate, as far as `candidates` reach. */
function issuersOf(certificate: X509Certificate, candidates: readonly X509Certificate[]): X509Certificate[] {
  const issuer = candidates.find(
    ({ subject, publicKey }) => certificate.issuer === subject && certificate.verify(publicKey),
  );
  if (issuer === undefined) return [];
  if (issuer.subject === issuer.issuer) return [issuer];
  return [
    issuer,
    ...issuersOf(
      issuer,
      candidates.filter((other) => other !== issuer),
    ),
  ];
}

function whyNotCurrent({ validFrom, validTo }: X509Certificate): string | null {
  if (Date.parse(validTo) < Date.now()) return `expired at ${new Date(validTo).toISOString()}`;
  if (Date.parse(validFrom) > Date.now())
    return `is not valid before ${new Date(validFrom).toISOString()}; check the clock`;
  return null;
}

function whyNotFor(certificate: X509Certificate, usage: keyof typeof EXTENDED_KEY_USAGE): string | null {
  // Undefined without the extension, which allows every use.
  const isAllowed = certificate.keyUsage?.includes(EXTENDED_KEY_USAGE[usage]) ?? true;
  return isAllowed ? null : `lacks the extended key usage ${usage}`;
}
