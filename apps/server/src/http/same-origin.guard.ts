import type { IncomingMessage } from 'node:http';
import { Injectable, type CanActivate, type ExecutionContext } from '@nestjs/common';
import { wireError } from '@latchkey/node-service';
import { isBrowserUnderName, isForeignOrigin } from '../gateway/handshake.js';

const READING_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD']);
/** Whoever owns a name can let it lead here once the page is loaded. */
const BY_ADDRESS = 'open this node by IP address or as localhost';
/** Health checkers often present themselves as browsers, and these routes expose no data. */
const HEALTH_PATH = /^\/(healthz|readyz)\/?(\?|$)/;
const OTHER_SITES: ReadonlySet<unknown> = new Set(['cross-site', 'same-site']);

/** A page of another site must not write through its visitor's browser, nor make a node work by what it embeds. */
@Injectable()
export class SameOriginGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    const request: IncomingMessage = context.switchToHttp().getRequest();
    if (READING_METHODS.has(request.method ?? '')) {
      if (HEALTH_PATH.test(request.url ?? '')) return true;
      if (isBrowserUnderName(request))
        throw wireError(
          'UNAUTHENTICATED',
          `browser requests by host name are refused to prevent DNS rebinding; ${BY_ADDRESS}`,
          { field: 'Host' },
        );
      // Whoever follows a link to a page of this node comes from another site, too.
      const isEmbedded = request.headers['sec-fetch-dest'] !== 'document';
      if (!isEmbedded || !OTHER_SITES.has(request.headers['sec-fetch-site'])) return true;
      throw wireError('UNAUTHENTICATED', 'cross-site reads are not allowed', { field: 'Sec-Fetch-Site' });
    }
    if (!isForeignOrigin(request)) return true;
    throw wireError('UNAUTHENTICATED', `cross-origin writes are not allowed; ${BY_ADDRESS}`, { field: 'Origin' });
  }
}
