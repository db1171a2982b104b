import { Controller, Delete, Get, Post, Put } from '@nestjs/common';
import { ApiBody, ApiTags } from '@nestjs/swagger';
import type { ResultOf } from '@latchkey/contracts';
import { Unthrottled } from '../../admission/auth.guard.js';
import { ApiRoute } from '../../api/routes/api-route.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { IdempotencyKey, IdParam, Requests } from '../../api/routes/parameters.js';
import { JsonBody } from '../../api/routes/route-parameters.js';
import { GrantLeaseBody, KeepAliveBody, LeaseTtlBody } from './leases.dto.js';

@ApiTags('Leases')
@Controller('v1/leases')
export class LeasesController {
  @Post()
  @ApiRoute({ id: 'grantLease', summary: 'Grant a lease', response: 'Lease', errors: ['LEASE_EXISTS'] })
  grant(
    @Requests() requests: ApiRequests,
    @JsonBody() { ttlMs, id }: GrantLeaseBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<ResultOf<'leaseGrant'>> {
    return requests.execute('leaseGrant', { ttlMs, id }, { idempotencyKey });
  }

  @Get()
  @ApiRoute({ id: 'listLeases', summary: 'List leases', response: 'ListLeasesResponse' })
  list(@Requests() requests: ApiRequests): Promise<ResultOf<'leaseList'>> {
    return requests.execute('leaseList', {});
  }

  @Get(':id')
  @ApiRoute({
    id: 'getLease',
    summary: 'Read a lease and its keys',
    response: 'GetLeaseResponse',
    errors: ['LEASE_NOT_FOUND'],
  })
  info(@Requests() requests: ApiRequests, @IdParam() id: string): Promise<ResultOf<'leaseInfo'>> {
    return requests.execute('leaseInfo', { id });
  }

  @Put(':id/keepalive')
  @Unthrottled()
  @ApiBody({ type: KeepAliveBody, required: false })
  @ApiRoute({
    id: 'keepLeaseAlive',
    summary: 'Renew a lease',
    response: 'KeepLeaseAliveResponse',
    errors: ['LEASE_NOT_FOUND'],
  })
  keepAlive(
    @Requests() requests: ApiRequests,
    @IdParam() id: string,
    @JsonBody() { holding }: KeepAliveBody,
  ): Promise<ResultOf<'leaseKeepAlive'>> {
    return requests.execute('leaseKeepAlive', { id, holding: holding ?? undefined });
  }

  @Put(':id/ttl')
  @ApiRoute({
    id: 'setLeaseTtl',
    summary: 'Renew a lease with another TTL',
    description: 'The TTL may be shorter than before.',
    response: 'Lease',
    errors: ['LEASE_NOT_FOUND'],
  })
  setTtl(
    @Requests() requests: ApiRequests,
    @IdParam() id: string,
    @JsonBody() { ttlMs }: LeaseTtlBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<Omit<ResultOf<'leaseRetime'>, 'unlogged'>> {
    return requests.execute('leaseRetime', { id, ttlMs }, { idempotencyKey });
  }

  @Delete(':id')
  @Unthrottled()
  @ApiRoute({
    id: 'revokeLease',
    summary: 'Revoke a lease, with its keys and locks',
    response: 'Written',
    errors: ['LEASE_NOT_FOUND'],
  })
  revoke(
    @Requests() requests: ApiRequests,
    @IdParam() id: string,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<ResultOf<'leaseRevoke'>> {
    return requests.execute('leaseRevoke', { id }, { idempotencyKey });
  }
}
