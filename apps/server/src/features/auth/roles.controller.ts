import { Controller, Delete, Get, Header, Inject, Post, Put } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import { type RoleInfo } from '@latchkey/contracts';
import { AuthAdministration, type Principal } from '@latchkey/node-service';
import { ApiRoute } from '../../api/routes/api-route.js';
import { NameParam } from '../../api/routes/parameters.js';
import { JsonBody, QueryFields } from '../../api/routes/route-parameters.js';
import { CreateRoleBody, ForceQuery, GrantsBody } from './auth.dto.js';
import { Caller } from '../../admission/auth.guard.js';

@ApiTags('Access')
@Controller('v1/auth/roles')
export class RolesController {
  constructor(@Inject(AuthAdministration) private readonly auth: AuthAdministration) {}

  @Get()
  @Header('cache-control', 'no-store')
  @ApiRoute({ id: 'listRoles', summary: 'List roles', response: 'ListRolesResponse' })
  async list(@Caller() principal: Principal): Promise<{ roles: readonly RoleInfo[] }> {
    return { roles: await this.auth.listRoles(principal) };
  }

  @Post()
  @ApiRoute({ id: 'createRole', summary: 'Create a role', response: 'Role', errors: ['CONFLICT'] })
  async create(@Caller() principal: Principal, @JsonBody() { name, grants }: CreateRoleBody): Promise<RoleInfo> {
    return this.auth.createRole(principal, name, grants ?? []);
  }

  @Put(':name')
  @ApiRoute({ id: 'setRole', summary: 'Create or replace a role', response: 'Role', errors: ['CONFLICT'] })
  async set(
    @Caller() principal: Principal,
    @NameParam() name: string,
    @JsonBody() { grants }: GrantsBody,
    @QueryFields() { force }: ForceQuery,
  ): Promise<RoleInfo> {
    return this.auth.setRole(principal, name, grants, { force: force === 'true' });
  }

  @Post(':name/grant')
  @ApiRoute({ id: 'addGrants', summary: 'Add grants to a role', response: 'Role', errors: ['NOT_FOUND', 'CONFLICT'] })
  async grant(
    @Caller() principal: Principal,
    @NameParam() name: string,
    @JsonBody() { grants }: GrantsBody,
  ): Promise<RoleInfo> {
    return this.auth.grant(principal, name, grants);
  }

  @Post(':name/revoke')
  @ApiRoute({
    id: 'removeGrants',
    summary: 'Remove grants from a role',
    response: 'Role',
    errors: ['NOT_FOUND', 'CONFLICT'],
  })
  async revoke(
    @Caller() principal: Principal,
    @NameParam() name: string,
    @JsonBody() { grants }: GrantsBody,
    @QueryFields() { force }: ForceQuery,
  ): Promise<RoleInfo> {
    return this.auth.revoke(principal, name, grants, { force: force === 'true' });
  }

  @Delete(':name')
  @ApiRoute({
    id: 'deleteRole',
    summary: 'Delete a role',
    response: 'DeleteRoleResponse',
    errors: ['NOT_FOUND', 'CONFLICT'],
  })
  async delete(
    @Caller() principal: Principal,
    @NameParam() name: string,
    @QueryFields() { force }: ForceQuery,
  ): Promise<{ name: string }> {
    await this.auth.deleteRole(principal, name, { force: force === 'true' });
    return { name };
  }
}
