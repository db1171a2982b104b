import type { ServerResponse } from 'node:http';
import { Body, Controller, Get, Headers, HttpCode, Inject, Param, Post, Query, Res } from '@nestjs/common';
import { CampaignBody, ListLocksQuery, ProclaimBody, ResignBody } from '@latchkey/contracts';
import { configBytes } from './config-key.js';
import { jsonElection, proclaim, rethrowWithLeader } from './elections.js';
import { HttpRequests } from './http-requests.js';
import { LeaderStreams } from './leader-streams.js';
import { validated } from './validated.js';
import { WaitingAcquires } from './waiting-acquires.js';

const SPACE = 'elections';

@Controller('v1/elections')
export class ElectionsController {
  constructor(
    @Inject(HttpRequests) private readonly requests: HttpRequests,
    @Inject(WaitingAcquires) private readonly waiting: WaitingAcquires,
    @Inject(LeaderStreams) private readonly leaders: LeaderStreams,
  ) {}

  @Get()
  async list(@Query(validated(ListLocksQuery)) { prefix }: ListLocksQuery): Promise<object> {
    const { locks, ...rest } = await this.requests.ask('lockList', { space: SPACE, prefix });
    return { elections: locks.map(jsonElection), ...rest };
  }

  @Get(':name')
  async inspect(@Param('name') name: string): Promise<object> {
    return jsonElection(await this.requests.ask('lockInspect', { space: SPACE, name }));
  }

  @Get(':name/watch')
  async watch(@Param('name') name: string, @Res() response: ServerResponse): Promise<void> {
    // Refuses what any other read of the election would.
    await this.requests.ask('lockInspect', { space: SPACE, name });
    await this.leaders.open(name, response);
  }

  @Post(':name/campaign')
  @HttpCode(200)
  async campaign(
    @Param('name') name: string,
    @Body(validated(CampaignBody)) { lease, waitMs, value = null }: CampaignBody,
    @Headers('idempotency-key') idempotencyKey: string | undefined,
    @Res({ passthrough: true }) response: ServerResponse,
  ): Promise<object> {
    const fields = { space: SPACE, name, lease, waitMs, value: configBytes(value) };
    return this.waiting.acquire(fields, idempotencyKey, response).catch(rethrowWithLeader);
  }

  @Post(':name/proclaim')
  @HttpCode(200)
  async proclaim(
    @Param('name') name: string,
    @Body(validated(ProclaimBody)) { lease, value }: ProclaimBody,
    @Headers('idempotency-key') idempotencyKey: string | undefined,
  ): Promise<object> {
    return proclaim(this.requests, { name, lease, value }, idempotencyKey);
  }

  @Post(':name/resign')
  @HttpCode(200)
  async resign(
    @Param('name') name: string,
    @Body(validated(ResignBody)) { lease }: ResignBody,
    @Headers('idempotency-key') idempotencyKey: string | undefined,
  ): Promise<object> {
    return this.requests.ask('release', { space: SPACE, name, lease }, { idempotencyKey });
  }
}
