import { Controller, Get, Post, Put } from '@nestjs/common';
import { unrevealedChanges } from '@latchkey/contracts';
import { ApiTags } from '@nestjs/swagger';
import { needsReview, type ResultOf } from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import { ApiRoute } from '../../api/routes/api-route.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { LazyList } from '../../json/json-chunks.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { optionalNumber } from '../../api/input/optional-number.js';
import { IdempotencyKey, NamespaceParam, Requests } from '../../api/routes/parameters.js';
import { JsonBody, QueryFields } from '../../api/routes/route-parameters.js';
import { configBytes, configPrefix, configValue } from './values/config-key.js';
import {
  ConfigChangeBody,
  ConfigDiffQuery,
  ConfigExportQuery,
  ConfigImportBody,
  ConfigPlanBody,
  ConfigPurgeBody,
  ConfigRetentionBody,
  ConfigSchemaBody,
  ConfigUndoBody,
  NamespaceRollbackBody,
} from './config-namespace.dto.js';
import { CHANGE_ERRORS, ROLLOUT_ERRORS } from './config.controller.js';
import { diffBody, isSecret } from './diff-body.js';
import { revealRecords } from './values/reveal.js';
import { executeWrites } from './wire-writes.js';

@ApiTags('Namespaces')
@Controller('v1/config/:namespace')
export class ConfigNamespaceController {
  @Post('-/changes')
  @ApiRoute({
    id: 'changeSettings',
    summary: 'Change several settings in one revision',
    response: 'ChangeSettingsResponse',
    errors: ['REVISION_MISMATCH', 'DUPLICATE_KEY', ...CHANGE_ERRORS],
  })
  async change(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @JsonBody() { changes, strict = false, ...context }: ConfigChangeBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<Json<'ChangeSettingsResponse'>> {
    const op = needsReview({ strict }, changes) ? 'configApply' : 'configChange';
    const { revision, changed, warnings, notes } = await executeWrites(
      changes,
      (writes) => requests.parse(op, { ...context, ...(strict && { strict }), namespace, changes: writes }),
      (change) => requests.execute(op, change, { idempotencyKey }),
    );
    return { revision, changed, warnings, notes };
  }

  @Post('-/plan')
  @ApiRoute({
    id: 'planChange',
    summary: 'Ask the running instances what a change would do, and store nothing',
    response: 'Plan',
    errors: ['REVISION_MISMATCH', 'SECRET_UNAVAILABLE', 'SCHEMA_VIOLATION', 'QUOTA_EXCEEDED'],
  })
  async plan(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @JsonBody() { changes, ...options }: ConfigPlanBody,
  ): Promise<Json<'Plan'>> {
    const {
      warnings = [],
      instances = [],
      accepted = false,
      ...diff
    } = diffBody(
      await executeWrites(
        changes,
        (writes) =>
          requests.parse('configApply', { ...options, namespace, changes: writes, dryRun: true, check: true }),
        (request) => requests.execute('configApply', request),
      ),
    );
    return { ...diff, warnings, instances, accepted };
  }

  @Get('-/diff')
  @ApiRoute({
    id: 'diffNamespace',
    summary: 'Compare two revisions',
    response: 'Diff',
    errors: ['COMPACTED', 'FUTURE_REVISION'],
  })
  async diff(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @QueryFields() { from, to, prefix, reveal }: ConfigDiffQuery,
  ): Promise<Json<'Diff'>> {
    const revisions = { fromRevision: Number(from), toRevision: optionalNumber(to) };
    const result = await requests.execute('configDiff', { namespace, prefix, ...revisions });
    if (reveal !== 'true') return diffBody({ ...result, changes: unrevealedChanges(result) });
    const prefixOfKeys = configPrefix(namespace);
    const secrets = result.changes.flatMap(({ key, before, after }) =>
      [before, after].filter(isSecret).map((value) => ({ key: prefixOfKeys + key, value })),
    );
    return diffBody(result, await revealRecords(requests, secrets));
  }

  @Post('rollback')
  @ApiRoute({
    id: 'rollBackNamespace',
    summary: 'Restore the settings of an earlier revision',
    response: 'Diff',
    errors: ['COMPACTED', 'FUTURE_REVISION', ...CHANGE_ERRORS, ...ROLLOUT_ERRORS],
  })
  async rollback(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @JsonBody() { revision: toRevision, ...options }: NamespaceRollbackBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<Json<'Diff'>> {
    const request = { ...options, namespace, toRevision };
    return diffBody(await requests.execute('configRollback', request, { idempotencyKey }));
  }

  @Post('-/undo')
  @ApiRoute({
    id: 'undoChange',
    summary: 'Revert one change, unless its settings have changed since',
    response: 'Diff',
    errors: ['NOT_FOUND', 'COMPACTED', 'REVISION_MISMATCH', ...CHANGE_ERRORS],
  })
  async undo(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @JsonBody() { revision, ...options }: ConfigUndoBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<Json<'Diff'>> {
    return diffBody(await requests.execute('configUndo', { ...options, namespace, revision }, { idempotencyKey }));
  }

  @Post('-/import')
  @ApiRoute({
    id: 'importNamespace',
    summary: 'Import a configuration file',
    response: 'ImportNamespaceResponse',
    errors: [...CHANGE_ERRORS, ...ROLLOUT_ERRORS],
  })
  async import(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @JsonBody() { content: text, contentBase64, ...options }: ConfigImportBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<Json<'ImportNamespaceResponse'>> {
    if ((typeof text === 'string') === (typeof contentBase64 === 'string'))
      throw wireError('INVALID_ARGUMENT', 'content: give either content or contentBase64', { field: 'content' });
    const content = typeof text === 'string' ? Buffer.from(text) : Buffer.from(contentBase64 ?? '', 'base64');
    const { warnings, warningDetails, ...result } = await requests.execute(
      'configImport',
      { ...options, namespace, content },
      { idempotencyKey },
    );
    return { ...diffBody(result), warnings, warningDetails };
  }

  @Get('-/export')
  @ApiRoute({
    id: 'exportNamespace',
    summary: 'Export the settings as a file',
    response: 'ExportNamespaceResponse',
    errors: ['NOT_FOUND'],
  })
  export(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @QueryFields() { format = 'json', reveal, prefix, names }: ConfigExportQuery,
  ): Promise<ResultOf<'configExport'>> {
    return requests.execute('configExport', { namespace, format, prefix, names, reveal: reveal === 'true' });
  }

  @Put('schema')
  @ApiRoute({
    id: 'setSchema',
    summary: 'Set or remove the JSON Schema of a prefix',
    response: 'Written',
    errors: ['SCHEMA_VIOLATION', 'SECRET_UNAVAILABLE', 'QUOTA_EXCEEDED'],
  })
  setSchema(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @JsonBody() { prefix = '', schema }: ConfigSchemaBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<ResultOf<'configSetSchema'>> {
    const request = { namespace, prefix, schema: schema === null ? null : configBytes(schema) };
    return requests.execute('configSetSchema', request, { idempotencyKey });
  }

  @Get('-/schemas')
  @ApiRoute({ id: 'listSchemas', summary: 'List schemas', response: 'ListSchemasResponse' })
  async schemas(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
  ): Promise<Json<'ListSchemasResponse'>> {
    const { revision, schemas } = await requests.execute('configSchemas', { namespace });
    return {
      revision,
      schemas: new LazyList(schemas, ({ prefix, schema }) => ({ prefix, schema: configValue(schema).value })),
    };
  }

  @Post('-/purge')
  @ApiRoute({ id: 'purgeHistory', summary: 'Remove the old versions of one setting, or of all', response: 'Purged' })
  purge(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @JsonBody() { key }: ConfigPurgeBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<ResultOf<'configPurge'>> {
    return requests.execute('configPurge', { namespace, key }, { idempotencyKey });
  }

  @Put('-/retention')
  @ApiRoute({
    id: 'setRetention',
    summary: 'Set how many versions of each setting are retained',
    response: 'Purged',
    errors: ['QUOTA_EXCEEDED'],
  })
  setRetention(
    @Requests() requests: ApiRequests,
    @NamespaceParam() namespace: string,
    @JsonBody() { versions }: ConfigRetentionBody,
    @IdempotencyKey() idempotencyKey?: string,
  ): Promise<ResultOf<'configRetention'>> {
    return requests.execute('configRetention', { namespace, versions }, { idempotencyKey });
  }
}
