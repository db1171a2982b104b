import { Body, Controller, Delete, Get, Headers, HttpCode, Inject, Param, Post, Put, Query } from '@nestjs/common';
import {
  ChangeNote,
  ConfigHistoryQuery,
  GetKeyQuery,
  ListConfigQuery,
  PutConfigBody,
  RollbackBody,
  type WireRecord,
} from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import { checkedConfigKey, configBytes, configEntry, configKey, configPrefix, configValue } from './config-key.js';
import { HttpRequests } from './http-requests.js';
import { optionalNumber } from './optional-number.js';
import type { WriteHeaders } from './preconditions/entity-tags.js';
import { ConditionalWrite, EntityTag } from './preconditions/preconditions.interceptor.js';
import { writeSetting } from './setting-write.js';
import { validated } from './validated.js';

const MAX_LISTED_RECORDS = 10_000;

@Controller('v1/config/:namespace')
export class ConfigController {
  constructor(@Inject(HttpRequests) private readonly requests: HttpRequests) {}

  @Get()
  async list(
    @Param('namespace') namespace: string,
    @Query(validated(ListConfigQuery)) { prefix = '' }: ListConfigQuery,
  ): Promise<object> {
    const { revision, records, more } = await this.records(configPrefix(namespace), prefix);
    return {
      namespace,
      revision,
      more,
      entries: records.map((record) => configEntry(record, configPrefix(namespace))),
    };
  }

  @Get(':key')
  @EntityTag(({ modRevision }) => modRevision)
  async get(
    @Param('namespace') namespace: string,
    @Param('key') key: string,
    @Query(validated(GetKeyQuery)) query: GetKeyQuery,
  ): Promise<object> {
    const { revision, record } = await this.requests.ask('get', {
      key: configKey(namespace, checkedConfigKey(key)),
      revision: optionalNumber(query.revision),
      consistency: query.consistency,
    });
    if (record === null) throw wireError('KEY_NOT_FOUND', 'no such configuration key', { currentRevision: revision });
    return { namespace, ...configEntry(record, configPrefix(namespace)) };
  }

  @Put(':key')
  @ConditionalWrite()
  async set(
    @Param('namespace') namespace: string,
    @Param('key') key: string,
    @Body(validated(PutConfigBody)) { value, ...options }: PutConfigBody,
    @Headers() headers: WriteHeaders,
  ): Promise<object> {
    return writeSetting(this.requests, { ...options, namespace, key, value: configBytes(value) }, headers);
  }

  @Delete(':key')
  @ConditionalWrite()
  async delete(
    @Param('namespace') namespace: string,
    @Param('key') key: string,
    @Headers() headers: WriteHeaders,
    @Query(validated(ChangeNote)) { ...note }: ChangeNote,
  ): Promise<object> {
    return writeSetting(this.requests, { ...note, namespace, key, value: null }, headers);
  }

  @Get(':key/history')
  async history(
    @Param('namespace') namespace: string,
    @Param('key') key: string,
    @Query(validated(ConfigHistoryQuery)) { before }: ConfigHistoryQuery,
  ): Promise<object> {
    const { revision, versions, more } = await this.requests.ask('history', {
      key: configKey(namespace, checkedConfigKey(key)),
      beforeRevision: optionalNumber(before),
    });
    return {
      namespace,
      key,
      revision,
      more,
      versions: versions.map(({ record, updatedAtMs = record?.updatedAtMs, ...version }) => ({
        type: record === null ? 'delete' : 'set',
        ...version,
        ...(record === null ? {} : { ...configValue(record.value), version: record.version }),
        ...(updatedAtMs === undefined ? {} : { updatedAt: new Date(updatedAtMs).toISOString() }),
      })),
    };
  }

  /** Sets the key to what it was at `revision`, as a new version: what came between stays in the history. */
  @Post(':key/rollback')
  @ConditionalWrite()
  @HttpCode(200)
  async rollback(
    @Param('namespace') namespace: string,
    @Param('key') key: string,
    @Body(validated(RollbackBody)) { revision, ...options }: RollbackBody,
    @Headers() headers: WriteHeaders,
  ): Promise<object> {
    const fullKey = configKey(namespace, checkedConfigKey(key));
    const record = await this.recordAt(fullKey, revision);
    if (record === null) throw wireError('KEY_NOT_FOUND', `the key did not exist at revision ${revision}`);
    return writeSetting(this.requests, { ...options, namespace, key, value: record.value }, headers);
  }

  /** Reaches further back than a read: a compaction keeps the version that is current then, however old it is. */
  private async recordAt(key: string, revision: number): Promise<WireRecord | null> {
    const history = await this.requests.ask('history', { key, beforeRevision: revision + 1 });
    const version = history.versions.at(-1);
    if (version !== undefined && revision <= history.revision) return version.record;
    return (await this.requests.ask('get', { key, revision })).record;
  }

  private async records(
    namespacePrefix: string,
    prefix: string,
  ): Promise<{ readonly revision: number; readonly records: readonly WireRecord[]; readonly more: boolean }> {
    const { revision, records, more } = await this.requests.ask('range', {
      range: { prefix: namespacePrefix + prefix },
      limit: MAX_LISTED_RECORDS,
    });
    return { revision, records, more };
  }
}
