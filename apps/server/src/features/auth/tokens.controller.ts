import { Controller, DefaultValuePipe, Delete, Get, Header, Inject, Post } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import { type IssuedToken, type TokenInfo } from '@latchkey/contracts';
import { AuthAdministration, wireError, type Principal } from '@latchkey/node-service';
import { ApiRoute } from '../../api/routes/api-route.js';
import { IdParam } from '../../api/routes/parameters.js';
import { JsonBody, QueryFields } from '../../api/routes/route-parameters.js';
import { CreateTokenBody, ForceQuery, RotateTokenBody } from './auth.dto.js';
import { Caller } from '../../admission/auth.guard.js';
import { SETTINGS, type NodeSettings } from '../../settings/settings.js';
import { refuseLoginIdentity } from './reserved-identities.js';

@ApiTags('Access')
@Controller('v1/auth/tokens')
export class TokensController {
  constructor(
    @Inject(AuthAdministration) private readonly auth: AuthAdministration,
    @Inject(SETTINGS) private readonly settings: NodeSettings,
  ) {}

  @Get()
  @Header('cache-control', 'no-store')
  @ApiRoute({ id: 'listTokens', summary: 'List tokens', response: 'ListTokensResponse' })
  async list(@Caller() principal: Principal): Promise<{ tokens: readonly TokenInfo[] }> {
    return { tokens: await this.auth.listTokens(principal) };
  }

  @Post()
  @Header('cache-control', 'no-store')
  @ApiRoute({ id: 'createToken', summary: 'Issue a token', response: 'IssuedToken', errors: ['NOT_FOUND', 'CONFLICT'] })
  async create(
    @Caller() principal: Principal,
    @JsonBody() { identity, roles, ttlMs }: CreateTokenBody,
  ): Promise<IssuedToken> {
    refuseLoginIdentity(this.settings, identity);
    return this.auth.createToken(principal, { identity, roles, ttlMs: ttlMs ?? undefined });
  }

  @Post(':id/rotate')
  @Header('cache-control', 'no-store')
  @ApiRoute({
    id: 'rotateToken',
    summary: 'Issue a token with the same identity and roles',
    description: 'The old token stays valid until it is revoked.',
    response: 'IssuedToken',
    errors: ['NOT_FOUND', 'CONFLICT'],
  })
  async rotate(
    @Caller() principal: Principal,
    @IdParam() id: string,
    @JsonBody(new DefaultValuePipe({})) { ttlMs }: RotateTokenBody,
  ): Promise<IssuedToken> {
    const old = (await this.auth.listTokens(principal)).find((token) => token.id === id);
    if (old === undefined) throw wireError('NOT_FOUND', 'no token has this id');
    refuseLoginIdentity(this.settings, old.identity);
    const lifetimeMs = old.expiresAtMs === null ? undefined : old.expiresAtMs - old.createdAtMs;
    return this.auth.createToken(principal, { identity: old.identity, roles: old.roles, ttlMs: ttlMs ?? lifetimeMs });
  }

  @Delete(':id')
  @ApiRoute({
    id: 'revokeToken',
    summary: 'Revoke a token',
    response: 'RevokeTokenResponse',
    errors: ['NOT_FOUND', 'CONFLICT'],
  })
  async revoke(
    @Caller() principal: Principal,
    @IdParam() id: string,
    @QueryFields() { force }: ForceQuery,
  ): Promise<{ id: string }> {
    await this.auth.revokeToken(principal, id, { force: force === 'true' });
    return { id };
  }
}
