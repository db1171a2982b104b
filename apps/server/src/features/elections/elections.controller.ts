import { Controller, Delete, Get, Inject, Post, Res } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { FastifyReply } from 'fastify';
import type { AcquireResult, ResultOf } from '@latchkey/contracts';
import { Unthrottled } from '../../admission/auth.guard.js';
import { ApiRoute, ApiStreamRoute } from '../../api/routes/api-route.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { WAITING_ROUTE } from '../locks/acquire-request.js';
import { forceRelease } from '../locks/conditional-release.js';
import { ListLocksQuery } from '../locks/locks.dto.js';
import { WaitingAcquires } from '../../api/requests/waiting-acquires.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { eventText } from '../../api/streams/event-stream.js';
import { IdempotencyKey, NameParam, Requests, WriteConditions } from '../../api/routes/parameters.js';
import { JsonBody, QueryFields, StreamedReply } from '../../api/routes/route-parameters.js';
import { WatchStreams } from '../../api/streams/watch-streams.js';
import type { WriteOptions } from '../../api/input/write-options.js';
import { CampaignBody, ProclaimBody, ResignBody } from './elections.dto.js';
import { ElectionsService } from './elections.service.js';

@ApiTags('Elections')
@Controller('v1/elections')
export class ElectionsController {
  constructor(
    @Inject(ElectionsService) private readonly elections: ElectionsService,
    @Inject(WaitingAcquires) private readonly waiting: WaitingAcquires,
    @Inject(WatchStreams) private readonly streams: WatchStreams,
  ) {}

  @Get()
  @ApiRoute({ id: 'listElections', summary: 'List elections', response: 'ListElectionsResponse' })
  list(
    @Requests() requests: ApiRequests,
    @QueryFields() { prefix }: ListLocksQuery,
  ): Promise<Json<'ListElectionsResponse'>> {
    return this.elections.list(requests, prefix);
  }

  @Get(':name')
  @ApiRoute({ id: 'getElection', summary: 'Show the leader and candidates', response: 'Election' })
  inspect(@Requests() requests: ApiRequests, @NameParam() name: string): Promise<Json<'Election'>> {
    return this.elections.inspect(requests, name);
  }

  @Get(':name/watch')
  @ApiStreamRoute({ id: 'watchElection', summary: 'Stream the current leader', events: 'LeaderEvent' })
  async watch(
    @Requests() requests: ApiRequests,
    @NameParam() name: string,
    @StreamedReply() { raw: response }: FastifyReply,
  ): Promise<void> {
    const nextEvent = await this.elections.leaderChanges(requests, name);
    const nextText = (): string => {
      const event = nextEvent();
      return event === null ? '' : eventText(event, null);
    };
    const prepared = await this.streams.prepare({ range: { prefix: `elections/${name}/` } }, requests.principal);
    const stream = this.streams.open(response, {
      // The text depends on what this stream was sent before, so it cannot be shared.
      format: Symbol('leader events'),
      encode: (message) => (message.type === 'ended' ? eventText(message.error, null, 'ended') : nextText()),
    });
    if (stream === null) return;
    stream.write(nextText());
    this.streams.subscribe(response, stream, prepared);
  }

  @Post(':name/campaign')
  @ApiRoute({ ...WAITING_ROUTE, id: 'campaign', summary: 'Campaign for leadership' })
  campaign(
    @Requests() requests: ApiRequests,
    @NameParam() name: string,
    @JsonBody() body: CampaignBody,
    @IdempotencyKey() idempotencyKey: string | undefined,
    @Res({ passthrough: true }) { raw: response }: FastifyReply,
  ): Promise<AcquireResult> {
    return this.elections.campaign(name, body, (request) =>
      this.waiting.acquire(requests, request, idempotencyKey, response),
    );
  }

  @Post(':name/proclaim')
  @ApiRoute({
    id: 'proclaim',
    summary: "Change the leader's value",
    response: 'Written',
    errors: ['LOCK_NOT_HELD', 'LEASE_NOT_FOUND', 'QUOTA_EXCEEDED'],
  })
  proclaim(
    @Requests() requests: ApiRequests,
    @NameParam() name: string,
    @JsonBody() body: ProclaimBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<Json<'Written'>> {
    return this.elections.proclaim(requests, name, body, idempotencyKey);
  }

  @Post(':name/resign')
  @Unthrottled()
  @ApiRoute({
    id: 'resign',
    summary: 'Resign, or stop campaigning',
    response: 'Written',
    errors: ['LOCK_NOT_HELD', 'LEASE_NOT_FOUND'],
  })
  resign(
    @Requests() requests: ApiRequests,
    @NameParam() name: string,
    @JsonBody() { lease }: ResignBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<ResultOf<'release'>> {
    return requests.execute('release', { space: 'elections', name, lease }, { idempotencyKey });
  }

  @Delete(':name')
  @ApiRoute({
    id: 'deposeLeader',
    summary: 'Remove the leader, so that the next candidate leads',
    description: 'With `If-Match`, only the leader with that fencing token.',
    response: 'ForceReleaseLockResponse',
  })
  depose(
    @Requests() requests: ApiRequests,
    @NameParam() name: string,
    @WriteConditions() options: WriteOptions,
  ): Promise<ResultOf<'forceRelease'>> {
    return forceRelease(requests, { space: 'elections', name }, options);
  }
}
