import { Controller, Delete, Get, Post, Put } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { ResultOf } from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import { ApiRoute } from '../../api/routes/api-route.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { LazyList } from '../../json/json-chunks.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { optionalNumber } from '../../api/input/optional-number.js';
import { IdempotencyKey, KeyParam, Requests, WriteConditions } from '../../api/routes/parameters.js';
import { EntityTag } from '../../api/routes/conditional-read.js';
import { JsonBody, QueryFields } from '../../api/routes/route-parameters.js';
import type { WriteOptions } from '../../api/input/write-options.js';
import { deleteKey, putKey } from './conditional-write.js';
import { bytesOfJson, jsonRecord, jsonTxnResult } from './json-shapes.js';
import { CompactBody, GetKeyQuery, ListKeysQuery, PutKeyBody, PutKeyQuery, TxnBody } from './kv.dto.js';
import { txnOfJson } from './txn-body.js';

@ApiTags('Keys')
@Controller('v1')
export class KvController {
  @Get('kv')
  @ApiRoute({ id: 'listKeys', summary: 'List keys', response: 'KeyList', errors: ['COMPACTED', 'FUTURE_REVISION'] })
  async list(@Requests() requests: ApiRequests, @QueryFields() query: ListKeysQuery): Promise<Json<'KeyList'>> {
    const { prefix, from, to } = query;
    const keysOnly = query.keysOnly === 'true';
    const { revision, records, count, more } = await requests.execute('range', {
      // The operation refuses a mixture of the two forms, and an empty `to`.
      range:
        (from ?? to) === undefined
          ? { prefix: prefix ?? '' }
          : { ...(prefix !== undefined && { prefix }), from: from ?? '', to: to ?? '' },
      limit: optionalNumber(query.limit),
      revision: optionalNumber(query.revision),
      keysOnly,
      consistency: query.consistency,
    });
    return { revision, count, more, records: new LazyList(records, (record) => jsonRecord(record, keysOnly)) };
  }

  @Get('kv/:key')
  @EntityTag(({ modRevision }) => modRevision)
  @ApiRoute({
    id: 'getKey',
    summary: 'Read a key',
    response: 'KeyRecord',
    errors: ['KEY_NOT_FOUND', 'COMPACTED', 'FUTURE_REVISION'],
  })
  async get(
    @Requests() requests: ApiRequests,
    @KeyParam() key: string,
    @QueryFields() query: GetKeyQuery,
  ): Promise<Json<'KeyRecord'>> {
    const { revision, record } = await requests.execute('get', {
      key,
      revision: optionalNumber(query.revision),
      consistency: query.consistency,
    });
    if (record === null) throw wireError('KEY_NOT_FOUND', 'no such key', { currentRevision: revision });
    return jsonRecord(record);
  }

  @Put('kv/:key')
  @ApiRoute({
    id: 'putKey',
    summary: 'Store text or bytes',
    description: 'Give either `value` or `valueBase64`.',
    response: 'Written',
    errors: ['LEASE_NOT_FOUND', 'SCHEMA_VIOLATION', 'QUOTA_EXCEEDED'],
  })
  put(
    @Requests() requests: ApiRequests,
    @KeyParam() key: string,
    @QueryFields() { lease }: PutKeyQuery,
    @JsonBody() body: PutKeyBody,
    @WriteConditions() options: WriteOptions,
  ): Promise<Json<'Written'>> {
    return putKey(requests, { key, value: bytesOfJson(body), ...(lease === undefined ? {} : { lease }) }, options);
  }

  @Delete('kv/:key')
  @ApiRoute({ id: 'deleteKey', summary: 'Delete a key', response: 'Deleted', errors: ['SCHEMA_VIOLATION'] })
  delete(
    @Requests() requests: ApiRequests,
    @KeyParam() key: string,
    @WriteConditions() options: WriteOptions,
  ): Promise<Json<'Deleted'>> {
    return deleteKey(requests, key, options);
  }

  @Post('txn')
  @ApiRoute({
    id: 'runTransaction',
    summary: 'Run a transaction',
    description: 'Evaluates `compare`, then runs `success` or `failure` in one revision.',
    response: 'TxnResult',
    errors: ['DUPLICATE_KEY', 'LEASE_NOT_FOUND', 'REVISION_MISMATCH', 'SCHEMA_VIOLATION', 'QUOTA_EXCEEDED'],
  })
  async txn(
    @Requests() requests: ApiRequests,
    @JsonBody() { compare, success, failure }: TxnBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<Json<'TxnResult'>> {
    const txn = requests.parse('txn', txnOfJson({ compare, success, failure }));
    return jsonTxnResult(await requests.execute('txn', txn, { idempotencyKey }));
  }

  @Post('compact')
  @ApiRoute({
    id: 'compact',
    summary: 'Discard the history before a revision',
    response: 'CompactResponse',
    errors: ['COMPACTED', 'FUTURE_REVISION'],
  })
  compact(@Requests() requests: ApiRequests, @JsonBody() { revision }: CompactBody): Promise<ResultOf<'compact'>> {
    return requests.execute('compact', { revision });
  }
}
