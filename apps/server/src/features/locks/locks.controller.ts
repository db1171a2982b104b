import { Controller, Delete, Get, Inject, Post, Res } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { FastifyReply } from 'fastify';
import type { AcquireResult, ResultOf, WireLock } from '@latchkey/contracts';
import { Unthrottled } from '../../admission/auth.guard.js';
import { ApiRoute } from '../../api/routes/api-route.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { IdempotencyKey, NameParam, Requests, WriteConditions } from '../../api/routes/parameters.js';
import { EntityTag } from '../../api/routes/conditional-read.js';
import { JsonBody, QueryFields } from '../../api/routes/route-parameters.js';
import { ABSENT, type WriteOptions } from '../../api/input/write-options.js';
import { acquireRequest, WAITING_ROUTE } from './acquire-request.js';
import { forceRelease } from './conditional-release.js';
import { AcquireAllBody, AcquireLockBody, ListLocksQuery, ReleaseLockBody } from './locks.dto.js';
import { WaitingAcquires } from '../../api/requests/waiting-acquires.js';

const SPACE = 'locks';
const ACQUIRE_ROUTE = { ...WAITING_ROUTE, errors: [...WAITING_ROUTE.errors, 'DEADLOCK', 'PERMITS_MISMATCH'] } as const;

@ApiTags('Locks')
@Controller('v1/locks')
export class LocksController {
  constructor(@Inject(WaitingAcquires) private readonly waiting: WaitingAcquires) {}

  @Get()
  @ApiRoute({ id: 'listLocks', summary: 'List locks', response: 'ListLocksResponse' })
  list(@Requests() requests: ApiRequests, @QueryFields() { prefix }: ListLocksQuery): Promise<ResultOf<'lockList'>> {
    return requests.execute('lockList', { space: SPACE, prefix });
  }

  @Get(':name')
  @EntityTag(({ holders }: ResultOf<'lockInspect'>) => holders[0]?.fencingToken ?? ABSENT)
  @ApiRoute({ id: 'getLock', summary: 'Show holders and waiters', response: 'Lock' })
  inspect(@Requests() requests: ApiRequests, @NameParam() name: string): Promise<WireLock> {
    return requests.execute('lockInspect', { space: SPACE, name });
  }

  @Get(':name/history')
  @ApiRoute({
    id: 'getLockHistory',
    summary: 'List present and past holders, newest first',
    response: 'GetLockHistoryResponse',
  })
  history(@Requests() requests: ApiRequests, @NameParam() name: string): Promise<ResultOf<'lockHistory'>> {
    return requests.execute('lockHistory', { name });
  }

  @Post('-/acquire-all')
  @ApiRoute({
    ...ACQUIRE_ROUTE,
    id: 'acquireAllLocks',
    summary: 'Acquire several locks, all or none',
    description: `${ACQUIRE_ROUTE.description} Releasing one of the locks releases all.`,
  })
  acquireAll(
    @Requests() requests: ApiRequests,
    @JsonBody() { names: [name, ...otherNames], ...body }: AcquireAllBody,
    @IdempotencyKey() idempotencyKey: string | undefined,
    @Res({ passthrough: true }) { raw: response }: FastifyReply,
  ): Promise<AcquireResult> {
    return this.waiting.acquire(requests, { ...acquireRequest(name, body), otherNames }, idempotencyKey, response);
  }

  @Post(':name/acquire')
  @ApiRoute({ ...ACQUIRE_ROUTE, id: 'acquireLock', summary: 'Acquire a lock' })
  acquire(
    @Requests() requests: ApiRequests,
    @NameParam() name: string,
    @JsonBody() body: AcquireLockBody,
    @IdempotencyKey() idempotencyKey: string | undefined,
    @Res({ passthrough: true }) { raw: response }: FastifyReply,
  ): Promise<AcquireResult> {
    return this.waiting.acquire(requests, acquireRequest(name, body), idempotencyKey, response);
  }

  @Post(':name/release')
  @Unthrottled()
  @ApiRoute({
    id: 'releaseLock',
    summary: 'Release a lock, or leave its queue',
    response: 'Written',
    errors: ['LOCK_NOT_HELD', 'LEASE_NOT_FOUND'],
  })
  release(
    @Requests() requests: ApiRequests,
    @NameParam() name: string,
    @JsonBody() { lease, caller }: ReleaseLockBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<ResultOf<'release'>> {
    return requests.execute('release', { space: SPACE, name, lease, caller: caller ?? undefined }, { idempotencyKey });
  }

  @Delete(':name')
  @ApiRoute({
    id: 'forceReleaseLock',
    summary: 'Take a lock from its holders',
    description: 'With `If-Match`, only from the holder with that fencing token.',
    response: 'ForceReleaseLockResponse',
  })
  forceRelease(
    @Requests() requests: ApiRequests,
    @NameParam() name: string,
    @WriteConditions() options: WriteOptions,
  ): Promise<ResultOf<'forceRelease'>> {
    return forceRelease(requests, { space: SPACE, name }, options);
  }
}
