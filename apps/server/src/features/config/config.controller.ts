import { Controller, Delete, Get, Inject, Post, Put } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import { ApiRoute } from '../../api/routes/api-route.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { LazyList } from '../../json/json-chunks.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { optionalNumber } from '../../api/input/optional-number.js';
import { KeyParam, NamespaceParam, Requests, WriteConditions } from '../../api/routes/parameters.js';
import { EntityTag } from '../../api/routes/conditional-read.js';
import { JsonBody, QueryFields } from '../../api/routes/route-parameters.js';
import type { WriteOptions } from '../../api/input/write-options.js';
import { checkedConfigKey, configKey, settingValue } from './values/config-key.js';
import {
  ConfigHistoryQuery,
  DeleteConfigQuery,
  GetConfigQuery,
  ListConfigQuery,
  PutConfigBody,
  RollbackBody,
} from './config.dto.js';
import { ConfigService } from './config.service.js';
import { revealIfAsked } from './values/reveal.js';

export const CHANGE_ERRORS = [
  'SECRET_UNAVAILABLE',
  'LOCK_NOT_HELD',
  'SCHEMA_VIOLATION',
  'QUOTA_EXCEEDED',
  'STRICT_REFUSED',
] as const;
export const ROLLOUT_ERRORS = ['NO_INSTANCES', 'CONFLICT'] as const;

@ApiTags('Settings')
@Controller('v1/config/:namespace')
export class ConfigController {
  constructor(@Inject(ConfigService) private readonly config: ConfigService) {}

  @Get()
  @ApiRoute({ id: 'listSettings', summary: 'List settings', response: 'ListSettingsResponse' })
  list(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @QueryFields() { prefix, reveal }: ListConfigQuery,
  ): Promise<Json<'ListSettingsResponse'>> {
    return this.config.list(requests, { namespace, prefix, reveal: reveal === 'true' });
  }

  @Get(':key')
  @EntityTag(({ modRevision }) => modRevision)
  @ApiRoute({
    id: 'getSetting',
    summary: 'Read a setting',
    response: 'Setting',
    errors: ['KEY_NOT_FOUND', 'COMPACTED', 'FUTURE_REVISION', 'SECRET_UNAVAILABLE'],
  })
  get(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @KeyParam() key: string,
    @QueryFields() { revision, consistency, reveal }: GetConfigQuery,
  ): Promise<Json<'Setting'>> {
    const options = { revision: optionalNumber(revision), consistency, reveal: reveal === 'true' };
    return this.config.get(requests, { namespace, key, ...options });
  }

  @Put(':key')
  @ApiRoute({ id: 'setSetting', summary: 'Store a JSON value', response: 'Written', errors: CHANGE_ERRORS })
  set(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @KeyParam() key: string,
    @JsonBody() { ...body }: PutConfigBody,
    @WriteConditions() options: WriteOptions,
  ): Promise<Json<'Written'>> {
    return this.config.set(requests, { ...body, namespace, key }, options);
  }

  @Delete(':key')
  @ApiRoute({
    id: 'deleteSetting',
    summary: 'Delete a setting',
    response: 'Deleted',
    errors: ['SCHEMA_VIOLATION', 'STRICT_REFUSED'],
  })
  delete(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @KeyParam() key: string,
    @QueryFields() { strict, force, ...note }: DeleteConfigQuery,
    @WriteConditions() options: WriteOptions,
  ): Promise<Json<'Deleted'>> {
    const flags = { strict: strict === 'true', force: force === 'true' };
    return this.config.delete(requests, { ...note, namespace, key, ...flags }, options);
  }

  @Get(':key/history')
  @ApiRoute({
    id: 'getSettingHistory',
    summary: 'List the retained versions of a setting, oldest first',
    response: 'GetSettingHistoryResponse',
  })
  async history(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @KeyParam() key: string,
    @QueryFields() { before, reveal }: ConfigHistoryQuery,
  ): Promise<Json<'GetSettingHistoryResponse'>> {
    const { revision, versions, more } = await requests.execute('history', {
      key: configKey(namespace, checkedConfigKey(key)),
      beforeRevision: optionalNumber(before),
    });
    const records = versions.map(({ record }) => record);
    const shown = await revealIfAsked(requests, { reveal }, records, true);
    return {
      namespace,
      key,
      revision,
      more,
      versions: new LazyList(versions, ({ record, updatedAtMs = record?.updatedAtMs, ...version }, index) => ({
        type: record === null ? 'delete' : 'set',
        ...version,
        ...(record === null ? {} : { ...settingValue(shown[index] ?? record), version: record.version }),
        ...(updatedAtMs === undefined ? {} : { updatedAt: new Date(updatedAtMs).toISOString() }),
      })),
    };
  }

  @Post(':key/rollback')
  @ApiRoute({
    id: 'rollBackSetting',
    summary: 'Write an old value as a new version',
    response: 'RollBackSettingResponse',
    errors: ['KEY_NOT_FOUND', 'COMPACTED', 'FUTURE_REVISION', ...CHANGE_ERRORS, ...ROLLOUT_ERRORS],
  })
  async rollback(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @KeyParam() key: string,
    @JsonBody() { revision: toRevision, ...context }: RollbackBody,
    @WriteConditions() { precondition, idempotencyKey }: WriteOptions,
  ): Promise<Json<'RollBackSettingResponse'>> {
    const request = { ...context, namespace, key, toRevision, mustExist: true, precondition };
    const { revision, rolloutId, warnings, notes } = await requests.execute('configRollback', request, {
      idempotencyKey,
    });
    return { revision, rolloutId, warnings, notes };
  }
}
