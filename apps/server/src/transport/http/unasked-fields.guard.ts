import { Injectable, type CanActivate, type ExecutionContext } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { notAnObject, unknownField } from '../../api/input/dto.pipe.js';
import { isRead, parametersOf } from '../../api/routes/route-parameters.js';

/**
 * Refuses a write that has fields although its route declares none. If `lease` were ignored, `DELETE /v1/locks/nightly?lease=…` would
 * release the lock regardless of its holder. Declared fields are checked by `DtoPipe`.
 */
@Injectable()
export class UnaskedFieldsGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    if (context.getType() !== 'http') return true;
    const request: FastifyRequest = context.switchToHttp().getRequest();
    if (isRead(request)) return true;
    const parameters = parametersOf(context);
    // Some HTTP libraries send `null` for "no body".
    const body = parameters.has('body') ? {} : (request.body ?? {});
    if (typeof body !== 'object' || Array.isArray(body)) throw notAnObject();
    const query = parameters.has('query') ? {} : (request.query ?? {});
    const unasked = Object.keys(query)[0] ?? Object.keys(body)[0];
    if (unasked !== undefined) throw unknownField(unasked);
    return true;
  }
}
