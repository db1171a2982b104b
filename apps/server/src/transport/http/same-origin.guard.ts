import { Inject, Injectable, type CanActivate, type ExecutionContext } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { mayBeFromPage, OriginPolicy } from '../../admission/origin-policy.js';
import { isRead } from '../../api/routes/route-parameters.js';

/**
 * The paths that any page may read, which expose no data. Health checkers often present themselves as browsers, and a
 * page must load to ask for a token.
 */
const OPEN_PATH = /^\/((healthz|readyz|v1\/auth(\/login)?|)\/?|(ui|docs)(\/[^?]*)?)(\?|$)/;

/** A sign-in has no token yet. Its cookie and the issuer's list of redirect addresses keep other pages out. */
const SIGN_IN_PATH = /^\/v1\/auth\/login\/(begin|finish)$/;

/** Applies the origin policy to HTTP routes. */
@Injectable()
export class SameOriginGuard implements CanActivate {
  constructor(@Inject(OriginPolicy) private readonly origins: OriginPolicy) {}

  canActivate(context: ExecutionContext): boolean | Promise<boolean> {
    if (context.getType() !== 'http') return true;
    const request: FastifyRequest = context.switchToHttp().getRequest();
    return !mayBeFromPage(request.raw) || this.check(request);
  }

  private async check(request: FastifyRequest): Promise<boolean> {
    if (SIGN_IN_PATH.test(request.url)) return true;
    if (!isRead(request)) await this.origins.checkWrite(request.raw);
    else if (!OPEN_PATH.test(request.url)) await this.origins.checkRead(request.raw);
    return true;
  }
}
