// Node's OpenSSL checks revocation lists for every certificate except a self-signed one, which libpq checks too.
// Node has no API to read a list, so this reads the few fields that it needs (RFC 5280, sections 4.1 and 5.1).
// @peculiar/x509 takes sixty times as long for a list of 20,000 entries, which would stall the node at a reconnection.
import type { DetailedPeerCertificate } from 'node:tls';

type Element = { readonly tag: number; readonly content: Buffer };

const [INTEGER, UTC_TIME, GENERALIZED_TIME, SEQUENCE] = [0x02, 0x17, 0x18, 0x30];
const LONG_LENGTH = 0x80;

const failure = (code: string, message: string): Error => Object.assign(new Error(message), { code });

/**
 * Why the self-signed certificate at the top of a verified chain is refused, with the code that OpenSSL would give.
 * @param lists in PEM format; TLS has parsed them, so they are well-formed
 */
export function rootRevocation(certificate: DetailedPeerCertificate, lists: readonly string[]): Error | undefined {
  const { issuerCertificate, raw } = certificate;
  const fields = signedFields(raw);
  const [, issuer, , subject] = sequencesOf(fields);
  const isTop = issuerCertificate === undefined || issuerCertificate === certificate;
  if (!isTop) return rootRevocation(issuerCertificate, lists);
  if (!isSame(issuer, subject)) return undefined;
  const serial = fields.find(({ tag }) => tag === INTEGER);
  const own = lists
    .map((list) => signedFields(Buffer.from(list.replaceAll(/-----.+?-----/g, ''), 'base64')))
    .filter((list) => isSame(sequencesOf(list)[1], issuer));
  if (own.length === 0) return failure('UNABLE_TO_GET_CRL', 'unable to get certificate CRL');
  const entries = own.flatMap((list) => childrenOf(sequencesOf(list)[2]));
  if (entries.some((entry) => isSame(childrenOf(entry)[0], serial)))
    return failure('CERT_REVOKED', 'certificate revoked');
  return own.every(hasExpired) ? failure('CRL_HAS_EXPIRED', 'CRL has expired') : undefined;
}

const signedFields = (der: Buffer): Element[] => childrenOf(childrenOf(elementsOf(der)[0])[0]);
/** The signature's algorithm, the issuer, and then a list's entries, or a certificate's validity and subject. */
const sequencesOf = (fields: readonly Element[]): Element[] => fields.filter(({ tag }) => tag === SEQUENCE);
const childrenOf = (element?: Element): Element[] => (element === undefined ? [] : elementsOf(element.content));
const isSame = (one?: Element, other?: Element): boolean =>
  other !== undefined && one?.content.equals(other.content) === true;

function hasExpired(list: readonly Element[]): boolean {
  const [, nextUpdate] = list.filter(({ tag }) => tag === UTC_TIME || tag === GENERALIZED_TIME);
  if (nextUpdate === undefined) return false;
  // Both have the form YYYYMMDDhhmmss…, once a short year has its century.
  const until = nextUpdate.content.toString().padStart('YYYYMMDDhhmmssZ'.length, '20');
  return until < new Date().toISOString().replaceAll(/\D/g, '');
}

function elementsOf(der: Buffer): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < der.length;) {
    const [tag, first] = [der.readUInt8(at), der.readUInt8(at + 1)];
    const lengthBytes = Math.max(0, first - LONG_LENGTH);
    const start = at + 2 + lengthBytes;
    at = start + (lengthBytes === 0 ? first : der.readUIntBE(at + 2, lengthBytes));
    elements.push({ tag, content: der.subarray(start, at) });
  }
  return elements;
}
