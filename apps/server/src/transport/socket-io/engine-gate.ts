import { ServerResponse, type IncomingMessage } from 'node:http';
import { Inject, Injectable } from '@nestjs/common';
import cors from 'cors';
import type { Server } from 'socket.io';
import { OriginPolicy } from '../../admission/origin-policy.js';
import { SETTINGS, type NodeSettings } from '../../settings/settings.js';

/** Accepted beyond the connection limit, so that the handshake can tell clients why they are refused. */
const SPARE_SESSIONS = 256;
/** A polling client that reads nothing for this long is cut off, as on the HTTP routes. */
const MAX_SILENCE_MS = 30_000;

export const queryOf = ({ url = '' }: IncomingMessage): URLSearchParams =>
  new URL(url, 'http://localhost').searchParams;

/** CORS and limits for the HTTP requests of Engine.IO, which takes them before `HttpGate`. */
@Injectable()
export class EngineGate {
  constructor(
    @Inject(OriginPolicy) private readonly origins: OriginPolicy,
    @Inject(SETTINGS) private readonly settings: NodeSettings,
  ) {}

  attach({ engine }: Server): void {
    if (this.origins.cors !== undefined) engine.use(cors(this.origins.cors));
    engine.use((_request: unknown, response: unknown, next: () => void) => {
      if (response instanceof ServerResponse) response.setTimeout(MAX_SILENCE_MS, () => response.destroy());
      next();
    });
    engine.opts.allowRequest = (request, decide): void => {
      const refusal = this.refusalOf(request, engine.clientsCount);
      decide(refusal, refusal === null);
    };
  }

  private refusalOf(request: IncomingMessage, sessionCount: number): string | null {
    // Any page can load a script, and the request names no origin.
    if (queryOf(request).has('j')) return 'JSONP polling is not supported';
    // A polling session can exist without a TCP connection.
    if (sessionCount < this.settings.maxConnections + SPARE_SESSIONS) return null;
    return 'this node is at its limit of connections (LATCHKEY_MAX_CONNECTIONS)';
  }
}
