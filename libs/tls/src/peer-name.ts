/** Never resolved. `.internal` is reserved for private use, so no public CA issues such a name. */
export const PEER_DOMAIN = 'peer.latchkey.internal';

/** The DNS name that makes a certificate that of one node. A host name would not do: nodes and clients may share a host. */
export const peerName = (nodeId: string): string => `${nodeId}.${PEER_DOMAIN}`;

/**
 * Returns null if a certificate identifies this node and no other. Wildcards and the common name do not count.
 * @param subjectAltName as Node prints it, with any comma inside a name escaped
 */
export function whyNotPeer(subjectAltName: string | undefined, nodeId: string): string | null {
  const suffix = `.${PEER_DOMAIN}`;
  const ids = (subjectAltName ?? '')
    .split(', ')
    .filter((name) => name.startsWith('DNS:') && name.endsWith(suffix))
    .map((name) => name.slice('DNS:'.length, -suffix.length));
  if (ids.length === 0) return `is not a peer certificate: it lacks the DNS name ${peerName(nodeId)}`;
  if (ids.length > 1) return `names several nodes (${ids.join(', ')}); each node needs its own`;
  return ids[0] === nodeId ? null : `belongs to node ${ids[0]}, not ${nodeId}`;
}
