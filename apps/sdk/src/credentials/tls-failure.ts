/** Matched against an error's code and message. Alerts come first: they are the node's verdict on the client's certificate. */
const TLS_FAILURES: readonly (readonly [RegExp, string])[] = [
  [/alert.certificate.required/i, 'the node requires a client certificate (tls.cert and tls.key, or --cert and --key)'],
  [/alert.(unknown.ca|bad.certificate|certificate|unsupported.cert)/i, 'the node rejected the client certificate'],
  [/wrong.version.number|packet.length.too.long/i, 'the node does not use TLS on this port; use http://'],
  [
    /SELF_SIGNED|UNABLE_TO_(VERIFY_LEAF|GET_ISSUER)|CERT_SIGNATURE_FAILURE/,
    "the node's certificate is signed by an unknown authority; give the cluster's CA certificate (tls.ca or --ca)",
  ],
  [/CERT_HAS_EXPIRED/, "the node's certificate, or that of its authority, has expired"],
  [/CERT_NOT_YET_VALID/, "the node's certificate is not valid yet; check the clocks"],
  [/INVALID_PURPOSE/, "the node's certificate is not a server certificate"],
];

/** Explains a failed TLS handshake; null for any other error. */
export function tlsFailure(error: unknown): string | null {
  const { code, message, reason } = Object(error);
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return `the node's certificate is for another host (${reason})`;
  return TLS_FAILURES.find(([pattern]) => pattern.test(`${code} ${message}`))?.[1] ?? null;
}

/** A suffix for the message of a connection that closed without a response. Only a hint, since a stopping node does the same. */
export function hangUpHint(endpoint: string, error: unknown): string {
  const { code } = Object(error);
  if (code !== 'ECONNRESET' && code !== 'UND_ERR_SOCKET') return '';
  return endpoint.startsWith('https:')
    ? ' (if the node requires a client certificate, check that its CA signed yours)'
    : ' (if the node uses TLS, use https://)';
}
