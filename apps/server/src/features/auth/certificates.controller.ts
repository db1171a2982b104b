import { Controller, Delete, Get, Header, Inject, Put } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import { type CertificateMapping } from '@latchkey/contracts';
import { AuthAdministration, type Principal } from '@latchkey/node-service';
import { ApiRoute } from '../../api/routes/api-route.js';
import { JsonBody, QueryFields } from '../../api/routes/route-parameters.js';
import { ForceQuery, MapCertificateBody, UnmapCertificateQuery } from './auth.dto.js';
import { Caller } from '../../admission/auth.guard.js';
import { SETTINGS, type NodeSettings } from '../../settings/settings.js';
import { refuseLoginIdentity } from './reserved-identities.js';

@ApiTags('Access')
@Controller('v1/auth/certificates')
export class CertificatesController {
  constructor(
    @Inject(AuthAdministration) private readonly auth: AuthAdministration,
    @Inject(SETTINGS) private readonly settings: NodeSettings,
  ) {}

  @Get()
  @Header('cache-control', 'no-store')
  @ApiRoute({
    id: 'listCertificates',
    summary: 'List mapped certificate subjects',
    response: 'ListCertificatesResponse',
  })
  async list(@Caller() principal: Principal): Promise<{ certificates: readonly CertificateMapping[] }> {
    return { certificates: await this.auth.listCertificates(principal) };
  }

  @Put()
  @ApiRoute({
    id: 'mapCertificate',
    summary: 'Map a certificate subject to roles',
    response: 'CertificateMapping',
    errors: ['NOT_FOUND', 'CONFLICT'],
  })
  async map(
    @Caller() principal: Principal,
    @JsonBody() { subject, roles, identity }: MapCertificateBody,
    @QueryFields() { force }: ForceQuery,
  ): Promise<CertificateMapping> {
    refuseLoginIdentity(this.settings, identity ?? subject);
    return this.auth.mapCertificate(
      principal,
      { subject, roles, identity: identity ?? undefined },
      { force: force === 'true' },
    );
  }

  @Delete()
  @ApiRoute({
    id: 'unmapCertificate',
    summary: 'Remove the mapping of a subject',
    response: 'UnmapCertificateResponse',
    errors: ['NOT_FOUND', 'CONFLICT'],
  })
  async unmap(
    @Caller() principal: Principal,
    @QueryFields() { subject, force }: UnmapCertificateQuery,
  ): Promise<{ subject: string }> {
    await this.auth.unmapCertificate(principal, subject, { force: force === 'true' });
    return { subject };
  }
}
