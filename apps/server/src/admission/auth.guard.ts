import {
  applyDecorators,
  createParamDecorator,
  Inject,
  Injectable,
  SetMetadata,
  UseGuards,
  type CanActivate,
  type CustomDecorator,
  type ExecutionContext,
  type Type,
} from '@nestjs/common';
import { Reflector } from '@nestjs/core';
import { ApiSecurity } from '@nestjs/swagger';
import type { FastifyRequest } from 'fastify';
import { ANONYMOUS, WireError, type Principal } from '@latchkey/node-service';
import { ClientAdmission } from './client-admission.js';

export const EXEMPTION = 'latchkey:exemption';

type AuthenticatedRequest = FastifyRequest & { principal?: Principal };

/** The route needs no credentials. */
export const Public = (): ClassDecorator & MethodDecorator =>
  applyDecorators(SetMetadata(EXEMPTION, 'public'), ApiSecurity({}));

/** `guard` authenticates the route's callers instead. */
export const OwnGuard = (guard: Type<CanActivate>): MethodDecorator =>
  applyDecorators(SetMetadata(EXEMPTION, 'ownGuard'), UseGuards(guard));

/** The route renews or releases something, so no limit per identity refuses it. */
export const Unthrottled = (): CustomDecorator => SetMetadata(EXEMPTION, 'unthrottled');

/** The request's principal, for the node service to authorize. */
export const Caller = createParamDecorator(
  (_data: unknown, context: ExecutionContext): Principal =>
    context.switchToHttp().getRequest<AuthenticatedRequest>().principal ?? ANONYMOUS,
);

/** Authenticates every route that is not `@Public()` or `@OwnGuard()`. A guard sees the matched handler, so no spelling of a path can avoid it. */
@Injectable()
export class AuthGuard implements CanActivate {
  constructor(
    @Inject(Reflector) private readonly reflector: Reflector,
    @Inject(ClientAdmission) private readonly admission: ClientAdmission,
  ) {}

  async canActivate(context: ExecutionContext): Promise<boolean> {
    // Sockets authenticate in their handshake.
    if (context.getType() !== 'http') return true;
    const exemption: unknown = this.reflector.getAllAndOverride(EXEMPTION, [context.getHandler(), context.getClass()]);
    if (exemption === 'public' || exemption === 'ownGuard') return true;
    const request: AuthenticatedRequest = context.switchToHttp().getRequest();
    const { principal, slot } = await this.admission.admit(request.raw);
    const refusal = slot.admit(exemption === 'unthrottled');
    if (refusal !== null) throw new WireError(refusal);
    request.principal = principal;
    return true;
  }
}
