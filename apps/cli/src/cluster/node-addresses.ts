import { isIPv6 } from 'node:net';
import type { HostAndPort } from './cluster-description.js';
import type { FieldReader } from './field-reader.js';

const LISTENER = /^(?:http:\/\/)?(\[[^\]]+\]|[^:/]+)?(?::(\d+))?\/?$/;

/** Reads `peerUrl` as an origin. The scheme is optional; the port is not, because a forgotten one would mean 80. */
export function readPeerUrl(fields: FieldReader): string {
  const text = fields.text('peerUrl').trim();
  const absolute = text.includes('://') ? text : `http://${text}`;
  const url = URL.canParse(absolute) ? new URL(absolute) : null;
  const plain = url !== null && /^https?:$/.test(url.protocol) && url.pathname === '/' && url.search === '';
  if (!plain || !/:\d+\/?$/.test(text)) throw fields.error('peerUrl', `"${text}" must be like http://host:7401`);
  return `${url.protocol}//${url.hostname}:${listenerOf(url.origin).port}`;
}

/** The address to bind in order to be reached at `origin`. */
export function listenerOf(origin: string): HostAndPort {
  const { protocol, hostname, port } = new URL(origin);
  return { host: withoutBrackets(hostname), port: Number(port || (protocol === 'https:' ? 443 : 80)) };
}

/** Reads `{ host, port }`, `host:port`, a host or a port. */
export function readListener(node: FieldReader, field: string, defaults: HostAndPort): HostAndPort {
  const fields = node.mapping(field, splitListener);
  if (fields === null) return defaults;
  const host = withoutBrackets(fields.optionalText('host')?.trim() ?? defaults.host);
  if (/[\s:/]/.test(host) && !isIPv6(host)) {
    throw fields.error('host', `must be a host name or IP address without scheme or port, got "${host}"`);
  }
  const port = fields.port('port', defaults.port);
  fields.end();
  return { host, port };
}

function splitListener(text: string): Readonly<Record<string, unknown>> {
  if (/^\d+$/.test(text)) return { port: text };
  const match = LISTENER.exec(text);
  return match === null ? { host: text } : { host: match[1], port: match[2] };
}

const withoutBrackets = (host: string): string => host.replace(/^\[(.*)\]$/, '$1');
