import type { IncomingHttpHeaders } from 'node:http';
import { Inject, Injectable, SetMetadata, type CanActivate, type ExecutionContext } from '@nestjs/common';
import { Reflector } from '@nestjs/core';
import type { FastifyRequest } from 'fastify';
import { wireError } from '@latchkey/node-service';
import { isRead, parametersOf } from './route-parameters.js';

const CONDITIONAL_WRITE = Symbol('conditional write');

/** Marks a write whose handler evaluates `If-Match` and `If-None-Match`. Every other write refuses them. */
export const ConditionalWrite = (): MethodDecorator => SetMetadata(CONDITIONAL_WRITE, true);

/** Refuses any precondition that a route would ignore (RFC 9110 §13). */
@Injectable()
export class PreconditionsGuard implements CanActivate {
  constructor(@Inject(Reflector) private readonly reflector: Reflector) {}

  canActivate(context: ExecutionContext): boolean {
    if (context.getType() !== 'http') return true;
    const request: FastifyRequest = context.switchToHttp().getRequest();
    const { headers } = request.raw;
    // If-Match takes precedence over the date (§13.1.4).
    if (headers['if-match'] === undefined) refuse(headers, 'If-Unmodified-Since');
    if (!isRead(request)) {
      refuse(headers, 'If-Modified-Since', 'If-Range');
      if (this.reflector.get(CONDITIONAL_WRITE, context.getHandler()) !== true)
        refuse(headers, 'If-Match', 'If-None-Match');
    } else if (parametersOf(context).has('reply')) {
      // The handler streams its own response, so there is no tag to compare.
      if (headers['if-match'] !== '*') refuse(headers, 'If-Match');
      if (headers['if-none-match'] === '*') refuse(headers, 'If-None-Match');
    }
    return true;
  }
}

function refuse(headers: IncomingHttpHeaders, ...fields: readonly string[]): void {
  const field = fields.find((name) => headers[name.toLowerCase()] !== undefined);
  if (field !== undefined)
    throw wireError('INVALID_ARGUMENT', `${field}: not supported on this route; request not executed`, { field });
}
