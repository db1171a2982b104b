/**
 * How two nodes prove to each other that they belong to one cluster.
 *
 * The acceptor's challenge is the Engine.IO session id, 192 random bits drawn for this connection and told to the dialler
 * before it speaks. The dialler answers in Socket.IO's CONNECT packet with a *hello*: who it is, whom it wants, what the
 * connection is for (see `PeerChannel`), a nonce of its own and HMAC-SHA256(secret, all of that and the challenge). The acceptor decides in `io.use`, before the connection exists
 * for Socket.IO, and proves itself by the first event, the *welcome*: an HMAC over the same facts in its own role. So the
 * secret never travels, neither proof can be replayed on another connection, for another node or in the other direction.
 *
 * It does not hide or seal what follows: somebody who can alter packets between the nodes needs TLS to be kept out.
 */
import type { NodeId } from '@latchkey/raft';
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { PeerChannel } from '../links/peer-channel.js';

/** The newest version. A connection uses the newest that both sides speak. */
export const peerProtocolVersion = 12;
/** That of cluster version 9, below which no node serves. */
export const oldestPeerProtocolVersion = 11;

/** The oldest protocol version whose nodes support this cluster version. */
export const protocolVersionFor = (clusterVersion: number): number =>
  clusterVersion > 9 ? peerProtocolVersion : oldestPeerProtocolVersion;

/** Where peers meet on the peer listener. */
export const peerPath = '/latchkey-peer';
/** The query parameter by which a dialler tells a listener of 1.0 that it runs `watchPulse`. */
export const pulseParameter = 'pulse';

/** Room for 128 bits, against guessing. */
export const minSecretBytes = 16;

const nonceBytes = 24;
const proofBytes = 32;
const maxClaimLength = 256;

export type HandshakeIdentity = {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly secret: string;
  readonly previousSecret?: string | undefined;
  /** The oldest protocol version that this node accepts at the moment. */
  readonly minVersion: () => number;
};

export type PeerHello = {
  /** The oldest version that the dialler accepts. */
  readonly version: number;
  /** The newest. The welcome proves which version was chosen. */
  readonly maxVersion?: number;
  readonly clusterId: string;
  readonly from: string;
  readonly to: string;
  readonly channel: PeerChannel;
  readonly nonce: string;
  readonly proof: string;
  /** During a rotation: the proof of the new secret. `proof` is then that of the previous one. */
  readonly nextProof?: unknown;
};

export type HelloRefusal = {
  /** For the own log. */
  readonly reason: 'malformed' | 'version' | 'proof' | 'clusterId' | 'addressee' | 'unknownNode' | 'certificate';
  /** For the own log: text from the other side is quoted and cut. */
  readonly description: string;
  /** For the other side: says what differs only to somebody who holds the secret, apart from the protocol version. */
  readonly answer: string;
};

export type HelloVerdict =
  | {
      readonly accepted: true;
      readonly from: NodeId;
      readonly channel: PeerChannel;
      readonly version: number;
      readonly welcome: string;
    }
  | { readonly accepted: false; readonly refusal: HelloRefusal };

const constantAnswer = 'cluster id, node id or secret is not the one expected here';

/** The answer to a valid hello that loses against another connection of the same two nodes. */
export const crossedAnswer = 'another connection between the two nodes takes precedence';

/** A session id that nobody can foresee. */
export function createChallenge(): string {
  return randomBytes(nonceBytes).toString('base64url');
}

export function createHello(
  identity: HandshakeIdentity,
  wanted: { readonly to: NodeId; readonly channel: PeerChannel },
  challenge: string,
): PeerHello {
  const facts = {
    version: identity.minVersion(),
    maxVersion: peerProtocolVersion,
    clusterId: identity.clusterId,
    from: identity.nodeId,
    ...wanted,
    nonce: randomBytes(nonceBytes).toString('base64url'),
  };
  const prove = (secret: string): string => proofOf('dialler', secret, facts, challenge).toString('base64url');
  if (identity.previousSecret === undefined) return { ...facts, proof: prove(identity.secret) };
  return { ...facts, proof: prove(identity.previousSecret), nextProof: prove(identity.secret) };
}

/** The dialler's check of the acceptor. Returns the version that it chose, or null if the welcome is no proof. */
export function welcomedVersion(
  welcome: unknown,
  identity: HandshakeIdentity,
  hello: PeerHello,
  challenge: string,
): number | null {
  if (typeof welcome !== 'string') return null;
  for (let version = peerProtocolVersion; version >= hello.version; version -= 1) {
    for (const secret of secretsOf(identity)) {
      if (isProof(welcome, proofOf('acceptor', secret, { ...hello, version }, challenge))) return version;
    }
  }
  return null;
}

/**
 * The acceptor's check of the dialler.
 * @param findPeer returns null for a node that is not a peer
 * @param hello whatever came in the CONNECT packet
 */
export function checkHello(
  hello: unknown,
  identity: HandshakeIdentity,
  findPeer: (nodeId: string) => NodeId | null,
  challenge: string,
): HelloVerdict {
  const offered = versionsOf(hello);
  if (offered === null) return refuse('malformed', 'malformed hello', constantAnswer);
  const version = Math.min(offered.max, peerProtocolVersion);
  // Before its other fields, which may be others in another version.
  if (version < Math.max(offered.min, identity.minVersion())) {
    const description = `peer protocol version ${offered.max < peerProtocolVersion ? offered.max : offered.min}, this node speaks ${peerProtocolVersion}: upgrade the older node to the cluster's version of Latchkey`;
    return refuse('version', description, description);
  }
  if (!isHello(hello)) return refuse('malformed', 'malformed hello', constantAnswer);
  const from = quote(hello.from);
  const secret = secretsOf(identity).find((candidate) => {
    const expected = proofOf('dialler', candidate, hello, challenge);
    return isProof(hello.proof, expected) || isProof(hello.nextProof, expected);
  });
  if (secret === undefined) {
    return refuse('proof', `${from} of cluster ${quote(hello.clusterId)} has a different secret`, constantAnswer);
  }
  const verdict = (reason: HelloRefusal['reason'], what: string) => refuse(reason, `${from}: ${what}`, what);
  if (hello.clusterId !== identity.clusterId) {
    return verdict('clusterId', `cluster id ${quote(hello.clusterId)}, this node is in ${quote(identity.clusterId)}`);
  }
  if (hello.to !== identity.nodeId) {
    return verdict('addressee', `wanted node ${quote(hello.to)}, this is ${quote(identity.nodeId)}`);
  }
  const dialler = findPeer(hello.from);
  if (dialler === null) return verdict('unknownNode', `${from} is not a peer of ${quote(identity.nodeId)}`);
  const welcome = proofOf('acceptor', secret, { ...hello, version }, challenge).toString('base64url');
  return { accepted: true, from: dialler, channel: hello.channel, version, welcome };
}

function secretsOf({ secret, previousSecret }: HandshakeIdentity): string[] {
  return previousSecret === undefined ? [secret] : [secret, previousSecret];
}

function refuse(reason: HelloRefusal['reason'], description: string, answer: string): HelloVerdict {
  return { accepted: false, refusal: { reason, description, answer } };
}

function proofOf(
  role: 'dialler' | 'acceptor',
  secret: string,
  facts: Omit<PeerHello, 'proof'>,
  challenge: string,
): Buffer {
  // JSON keeps the fields apart, so that no two different sets of facts have the same bytes.
  const text = JSON.stringify([
    'latchkey-peer',
    role,
    facts.version,
    facts.clusterId,
    facts.from,
    facts.to,
    facts.channel,
    facts.nonce,
    challenge,
  ]);
  return createHmac('sha256', secret).update(text).digest();
}

function isProof(given: unknown, expected: Buffer): boolean {
  if (typeof given !== 'string') return false;
  const bytes = Buffer.from(given, 'base64url');
  return bytes.length === proofBytes && timingSafeEqual(bytes, expected);
}

function versionsOf(value: unknown): { readonly min: number; readonly max: number } | null {
  if (typeof value !== 'object' || value === null || !('version' in value)) return null;
  if (typeof value.version !== 'number') return null;
  const max = 'maxVersion' in value && typeof value.maxVersion === 'number' ? value.maxVersion : value.version;
  return { min: value.version, max };
}

function isHello(value: unknown): value is PeerHello {
  if (typeof value !== 'object' || value === null) return false;
  const { version, clusterId, from, to, channel, nonce, proof } = value as Partial<Record<keyof PeerHello, unknown>>; // checked below
  const isChannel = channel === 'main' || channel === 'bulk';
  return typeof version === 'number' && isChannel && [clusterId, from, to, nonce, proof].every(isShortText);
}

function isShortText(value: unknown): boolean {
  return typeof value === 'string' && value.length > 0 && value.length <= maxClaimLength;
}

/** Control characters escaped and cut, fit for a log line. */
function quote(text: string): string {
  return JSON.stringify(text.length > 64 ? `${text.slice(0, 64)}…` : text);
}
