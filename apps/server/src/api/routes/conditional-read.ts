import { RouteConfig } from '@nestjs/platform-fastify';
import type { FastifyReply } from 'fastify';
import { wireError } from '@latchkey/node-service';
import { parseTags } from './entity-tags.js';

/** Derives a read's ETag from its response body. The default is a hash of the body. */
export const EntityTag = (tagOf: (body: never) => number): MethodDecorator => RouteConfig({ tagOf });

/** Null if the route has no `@EntityTag()`. */
export function entityTagOf({ routeOptions: { config } }: FastifyReply, body: object): string | null {
  return 'tagOf' in config && typeof config.tagOf === 'function' ? String(config.tagOf(body)) : null;
}

/** Sets a read's ETag, and tells whether the client has that response already (RFC 9110 §13). @throws WireError if `If-Match` fails */
export function isCurrent(reply: FastifyReply, tag: string): boolean {
  const { 'if-match': match, 'if-none-match': noneMatch } = reply.request.raw.headers;
  const matches = (tags: '*' | readonly string[]): boolean => tags === '*' || tags.includes(tag);
  reply.header('etag', `"${tag}"`);
  // Revisions start over in a new cluster at the same address, so a cache could revalidate another cluster's value.
  if (!reply.hasHeader('cache-control')) reply.header('cache-control', 'no-store');
  if (match !== undefined && !matches(parseTags('If-Match', match)))
    throw wireError('REVISION_MISMATCH', `precondition failed: the current ETag is "${tag}"`);
  return noneMatch !== undefined && matches(parseTags('If-None-Match', noneMatch));
}
