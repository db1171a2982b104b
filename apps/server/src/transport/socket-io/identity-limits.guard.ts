import { Inject, Injectable, type CanActivate, type ExecutionContext } from '@nestjs/common';
import { Reflector } from '@nestjs/core';
import { WireError } from '@latchkey/node-service';
import { EXEMPTION } from '../../admission/auth.guard.js';
import { sessionOf } from './session/socket-session.js';

/** Counts each event against the request rate and connection limit of its identity, unless it is `@Unthrottled()`. */
@Injectable()
export class IdentityLimitsGuard implements CanActivate {
  constructor(@Inject(Reflector) private readonly reflector: Reflector) {}

  canActivate(context: ExecutionContext): boolean {
    const refusal = sessionOf(context).slot.admit(
      this.reflector.get(EXEMPTION, context.getHandler()) === 'unthrottled',
    );
    if (refusal !== null) throw new WireError(refusal);
    return true;
  }
}
