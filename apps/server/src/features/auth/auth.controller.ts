import { Controller, Get, Header, Inject, Post, Req } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { FastifyRequest } from 'fastify';
import { type AuditResult, type AuthInfo, type IssuedToken } from '@latchkey/contracts';
import { AuthAdministration, AccessControl, principalOf, type Principal } from '@latchkey/node-service';
import { ApiRoute } from '../../api/routes/api-route.js';
import { optionalNumber } from '../../api/input/optional-number.js';
import { QueryFields } from '../../api/routes/route-parameters.js';
import { AuditQuery } from './auth.dto.js';
import { Caller, Public } from '../../admission/auth.guard.js';
import { credentialsOf } from '../../admission/request-credentials.js';

@ApiTags('Access')
@Controller('v1')
export class AuthController {
  constructor(
    @Inject(AuthAdministration) private readonly auth: AuthAdministration,
    @Inject(AccessControl) private readonly access: AccessControl,
  ) {}

  /** Public, so that a client can find out whether it needs credentials. */
  @Get('auth')
  @Public()
  @Header('cache-control', 'no-store')
  @ApiRoute({
    id: 'getAuth',
    summary: 'Show whether authentication is on, and who the caller is',
    response: 'GetAuthResponse',
  })
  async describe(@Req() { raw: request }: FastifyRequest): Promise<AuthInfo> {
    return this.access.describe(principalOf(credentialsOf(request)));
  }

  @Post('auth/enable')
  @Header('cache-control', 'no-store')
  @ApiRoute({
    id: 'enableAuth',
    summary: 'Turn authentication on and issue an admin token',
    description: 'It cannot be turned off again.',
    response: 'IssuedToken',
    errors: ['CONFLICT'],
  })
  async enable(@Caller() principal: Principal): Promise<IssuedToken> {
    return this.auth.enable(principal);
  }

  @Get('audit')
  @Header('cache-control', 'no-store')
  @ApiRoute({ id: 'getAuditLog', summary: 'Read the audit log, newest first', response: 'GetAuditLogResponse' })
  async audit(
    @Caller() principal: Principal,
    @QueryFields() { before, limit, identity, namespace, action }: AuditQuery,
  ): Promise<AuditResult> {
    return this.auth.audit(principal, {
      before: optionalNumber(before),
      limit: optionalNumber(limit),
      identity,
      namespace,
      action,
    });
  }
}
