import { Controller, Get, Post } from '@nestjs/common';
import { ApiBody, ApiTags } from '@nestjs/swagger';
import { needsReview } from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import { CHANGE_ERRORS, ROLLOUT_ERRORS } from '../config/config.controller.js';
import { diffBody } from '../config/diff-body.js';
import { executeWrites } from '../config/wire-writes.js';
import { ApiRoute } from '../../api/routes/api-route.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { LazyList } from '../../json/json-chunks.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { optionalNumber } from '../../api/input/optional-number.js';
import { IdempotencyKey, IdParam, NamespaceParam, Requests } from '../../api/routes/parameters.js';
import { JsonBody, QueryFields } from '../../api/routes/route-parameters.js';
import {
  AbortRolloutBody,
  GetRolloutQuery,
  ListRolloutsQuery,
  NamespaceStatusQuery,
  PromoteRolloutBody,
  StartRolloutBody,
} from './rollouts.dto.js';

const ROLLOUTS = 'config/:namespace/-/rollouts';

@ApiTags('Roll-outs')
@Controller('v1')
export class RolloutsController {
  @Get('config/:namespace/-/status')
  @ApiRoute({
    id: 'getNamespaceStatus',
    summary: 'Show which instances use the present settings',
    response: 'GetNamespaceStatusResponse',
  })
  async status(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @QueryFields() query: NamespaceStatusQuery,
  ): Promise<Json<'GetNamespaceStatusResponse'>> {
    const request = { namespace, revision: optionalNumber(query.revision) };
    const { revision, instances } = await requests.execute('configStatus', request);
    return { revision, instances: new LazyList(instances, (instance) => instance) };
  }

  @Post(ROLLOUTS)
  @ApiRoute({
    id: 'startRollout',
    summary: 'Have the running instances check a change, and roll it out in stages',
    response: 'StartRolloutResponse',
    isAccepted: true,
    errors: ['REVISION_MISMATCH', 'DUPLICATE_KEY', ...CHANGE_ERRORS, ...ROLLOUT_ERRORS],
  })
  async start(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @JsonBody() { changes, strict = false, ...fields }: StartRolloutBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<Json<'StartRolloutResponse'>> {
    // `rolloutStart` refuses an empty list.
    const isReviewed = changes.length > 0 && needsReview({ strict }, changes);
    const op = isReviewed ? 'configApply' : 'rolloutStart';
    const { revision, warnings, notes, ...started } = await executeWrites(
      changes,
      (writes) => requests.parse(op, { ...fields, ...(isReviewed && { strict }), namespace, changes: writes }),
      (request) => requests.execute(op, request, { idempotencyKey }),
    );
    return { id: 'id' in started ? started.id : (started.rolloutId ?? 0), revision, warnings, notes };
  }

  @Get('rollouts')
  @ApiRoute({
    id: 'listRollouts',
    summary: 'List running and recent roll-outs, newest first',
    response: 'ListRolloutsResponse',
  })
  async list(
    @Requests() requests: ApiRequests,
    @QueryFields() { namespace }: ListRolloutsQuery,
  ): Promise<Json<'ListRolloutsResponse'>> {
    const { revision, rollouts } = await requests.execute('rolloutList', { namespace });
    return { revision, rollouts: new LazyList(rollouts, (rollout) => rollout) };
  }

  @Get(`${ROLLOUTS}/:id`)
  @ApiRoute({ id: 'getRollout', summary: 'Show a roll-out', response: 'RolloutStatus', errors: ['NOT_FOUND'] })
  async get(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @IdParam() id: string,
    @QueryFields() query: GetRolloutQuery,
  ): Promise<Json<'RolloutStatus'>> {
    const request = { namespace, id: idOf(id), candidate: query.candidate === 'true' };
    const { revision, rollout, candidate } = await requests.execute('rolloutStatus', request);
    if (rollout === null) throw wireError('NOT_FOUND', 'this namespace has no such roll-out');
    if (candidate === undefined) return rollout;
    const { changes } = diffBody({ revision, changes: candidate.changes });
    return { ...rollout, candidate: { changes, omittedKeys: new LazyList(candidate.omittedKeys, (key) => key) } };
  }

  @Post(`${ROLLOUTS}/:id/promote`)
  @ApiBody({ type: PromoteRolloutBody, required: false })
  @ApiRoute({
    id: 'promoteRollout',
    summary: 'Skip the unfinished stages, and store the change',
    response: 'Written',
    errors: ['NOT_FOUND', 'CONFLICT', 'STRICT_REFUSED'],
  })
  promote(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @IdParam() id: string,
    @JsonBody() { force }: PromoteRolloutBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<Json<'Written'>> {
    return requests.execute('rolloutPromote', { namespace, id: idOf(id), force }, { idempotencyKey });
  }

  @Post(`${ROLLOUTS}/:id/abort`)
  @ApiBody({ type: AbortRolloutBody, required: false })
  @ApiRoute({
    id: 'abortRollout',
    summary: 'Return the canaries to the stored settings',
    response: 'Written',
    errors: ['NOT_FOUND', 'CONFLICT'],
  })
  abort(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @IdParam() id: string,
    @JsonBody() { comment }: AbortRolloutBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<Json<'Written'>> {
    return requests.execute('rolloutAbort', { namespace, id: idOf(id), comment }, { idempotencyKey });
  }
}

/** Parses a decimal id. `Number` alone would also read `0x10` and `1e2`. The request's validation refuses NaN. */
const idOf = (text: string): number => (/^\d+$/.test(text) ? Number(text) : Number.NaN);
