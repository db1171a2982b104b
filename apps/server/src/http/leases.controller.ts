import { Body, Controller, Delete, Get, Headers, HttpCode, Inject, Param, Post, Put } from '@nestjs/common';
import { GrantLeaseBody } from '@latchkey/contracts';
import type { Principal } from '@latchkey/node-service';
import { Caller, Unthrottled } from '../auth/auth.guard.js';
import { HttpRequests } from './http-requests.js';
import { validated } from './validated.js';

@Controller('v1/leases')
export class LeasesController {
  constructor(@Inject(HttpRequests) private readonly requests: HttpRequests) {}

  @Post()
  @HttpCode(200)
  async grant(
    @Caller() principal: Principal,
    @Body(validated(GrantLeaseBody)) { ttlMs, id }: GrantLeaseBody,
    @Headers('idempotency-key') idempotencyKey: string | undefined,
  ): Promise<object> {
    return this.requests.as(principal).ask('leaseGrant', { ttlMs, id }, { idempotencyKey });
  }

  @Get()
  async list(@Caller() principal: Principal): Promise<object> {
    return this.requests.as(principal).ask('leaseList', {});
  }

  @Get(':id')
  async info(@Caller() principal: Principal, @Param('id') id: string): Promise<object> {
    return this.requests.as(principal).ask('leaseInfo', { id });
  }

  @Put(':id/keepalive')
  @Unthrottled()
  async keepAlive(@Caller() principal: Principal, @Param('id') id: string): Promise<object> {
    return this.requests.as(principal).ask('leaseKeepAlive', { id });
  }

  @Delete(':id')
  @Unthrottled()
  async revoke(
    @Caller() principal: Principal,
    @Param('id') id: string,
    @Headers('idempotency-key') idempotencyKey: string | undefined,
  ): Promise<object> {
    return this.requests.as(principal).ask('leaseRevoke', { id }, { idempotencyKey });
  }
}
