import { Injectable } from '@nestjs/common';
import { onlyRevision, type ChangeContext, type Consistency } from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import { isSecretValue } from '@latchkey/state-machine';
import type { Json } from '../../api/responses/api-schemas.js';
import { LazyList } from '../../json/json-chunks.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import type { WriteOptions } from '../../api/input/write-options.js';
import { checkedConfigKey, configBytes, configEntry, configKey, configPrefix } from './values/config-key.js';
import { revealRecords } from './values/reveal.js';

const MAX_LISTED_SETTINGS = 10_000;

type InNamespace = { readonly namespace: string; readonly reveal?: boolean };
type SettingRead = InNamespace & {
  readonly key: string;
  readonly revision?: number | undefined;
  readonly consistency?: Consistency | undefined;
};
type SettingChange = ChangeContext & { readonly namespace: string; readonly key: string; readonly strict?: boolean };
type SettingWrite = SettingChange & { readonly secret?: boolean; readonly replace?: boolean };

/** Settings as JSON, for the HTTP and Socket.IO APIs. Each method may throw a `WireError`. */
@Injectable()
export class ConfigService {
  async get(
    requests: ApiRequests,
    { namespace, key, revision, consistency, reveal = false }: SettingRead,
  ): Promise<Json<'Setting'>> {
    const { record, revision: currentRevision } = await requests.execute('get', {
      key: configKey(namespace, checkedConfigKey(key)),
      revision,
      consistency,
      sealed: true,
    });
    if (record === null) throw wireError('KEY_NOT_FOUND', 'no such configuration key', { currentRevision });
    if (!reveal && isSecretValue(record.value))
      throw wireError('SECRET_UNAVAILABLE', `${key} is a secret; read it with reveal=true`, {
        reason: 'notRevealed',
        key,
      });
    const [shown = record] = reveal ? await revealRecords(requests, [record]) : [];
    return { namespace, ...configEntry(shown, configPrefix(namespace)) };
  }

  async list(
    requests: ApiRequests,
    { namespace, prefix = '', reveal = false }: InNamespace & { readonly prefix?: string | undefined },
  ): Promise<Json<'ListSettingsResponse'>> {
    const base = configPrefix(namespace);
    const { revision, records, more } = await requests.execute('range', {
      range: { prefix: base + prefix },
      limit: MAX_LISTED_SETTINGS,
    });
    const shown = reveal ? await revealRecords(requests, records) : records;
    return { namespace, revision, more, entries: new LazyList(shown, (record) => configEntry(record, base)) };
  }

  async set(
    requests: ApiRequests,
    { value, ...change }: SettingWrite & { readonly value: unknown },
    options: WriteOptions,
  ): Promise<Json<'Written'>> {
    const { revision, warnings, notes } = await this.write(requests, { ...change, value: configBytes(value) }, options);
    return { revision, warnings, notes };
  }

  delete(requests: ApiRequests, change: SettingChange, options: WriteOptions): Promise<Json<'Deleted'>> {
    return this.write(requests, { ...change, value: null }, options);
  }

  private async write(
    requests: ApiRequests,
    { strict = false, replace = false, ...write }: SettingWrite & { readonly value: Uint8Array | null },
    { precondition, idempotencyKey }: WriteOptions,
  ): Promise<Json<'Deleted'>> {
    if (!strict && !replace)
      return {
        deleted: 0,
        ...(await requests.execute('configSet', { ...write, precondition }, { idempotencyKey })),
      };
    const ifRevision = precondition && onlyRevision(precondition);
    if (precondition !== undefined && ifRevision === undefined)
      throw wireError(
        'INVALID_ARGUMENT',
        'If-Match: with strict or replace, use If-Match with one revision, or If-None-Match: *',
        { field: 'If-Match' },
      );
    const { key, value, secret, ...context } = write;
    const changes = [
      {
        key,
        value,
        replace,
        ...(secret === undefined ? {} : { secret }),
        ...(ifRevision === undefined ? {} : { ifRevision }),
      },
    ];
    const { revision, changed, warnings, notes } = await requests.execute(
      'configApply',
      { ...context, strict, changes },
      { idempotencyKey },
    );
    return { revision, deleted: changed, warnings, notes };
  }
}
