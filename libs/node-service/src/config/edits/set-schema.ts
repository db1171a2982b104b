import { keysAbove } from '@latchkey/config/jobs';
import type { RequestOf, ResultOf } from '@latchkey/contracts';
import {
  key,
  MAX_SCHEMAS,
  prefixRange,
  type CommandOrigin,
  type SettingValue,
  type StateReader,
} from '@latchkey/state-machine';
import { wireError, WireError } from '../../wire/wire-error.js';
import { settingKey } from '../settings/config-command.js';
import { commit, untilUndisturbed, type ConfigParts } from '../commit/config-parts.js';
import { outputOf } from '../settings/job-output.js';
import { withoutRetry } from '../../auth/principal.js';

const PAGE_RECORDS = 1_000;
const PAGE_BYTES = 1024 * 1024;

/** Sets or removes a schema; see `ConfigSchemaCommand` for the steps. @throws WireError */
export async function setSchema(
  parts: ConfigParts,
  request: RequestOf<'configSetSchema'>,
  origin: CommandOrigin,
): Promise<ResultOf<'configSetSchema'>> {
  const prefix = settingKey(request.namespace, request.prefix);
  const schema = request.schema === null ? '' : await checkedSchema(parts, prefix, request.schema);
  const command = { type: 'configSchema', prefix, schema, candidateRevision: 0 } as const;
  const { revision } = await untilUndisturbed(async () => {
    if (request.schema === null) return commit(parts, { ...command, step: 'remove' }, origin);
    // Without a candidate this succeeds only if the schema is active already, or the request is a repeat.
    const done = await commit(parts, { ...command, step: 'activate' }, origin);
    if (done !== null) return done;
    await commit(parts, { ...command, step: 'announce' }, withoutRetry(origin)).catch(nameSchemaLimit);
    const candidate = parts.reader.configSchemas.get({ prefix, isCandidate: true });
    // A write may have withdrawn the candidate already. The caller should still learn which value is in the way.
    const checked = candidate?.schema === schema ? candidate : { prefix, schema, isCandidate: true, revision: 0 };
    const findings = await parts.checker.checkAgainst(checked, presentValues(parts.reader, prefix));
    const decided = { ...command, candidateRevision: checked.revision };
    if (findings.verdict !== 'invalid') return commit(parts, { ...decided, step: 'activate' }, origin);
    await commit(parts, { ...decided, step: 'withdraw' }, withoutRetry(origin));
    throw new WireError(findings.error('the schema was not set, because present values break it'));
  });
  return { revision };
}

function nameSchemaLimit(error: unknown): never {
  if (!(error instanceof WireError) || error.body.code !== 'TOO_MANY') throw error;
  throw wireError('TOO_LARGE', `the cluster has reached its limit of ${MAX_SCHEMAS} schemas; remove one first`);
}

async function checkedSchema({ jobs }: ConfigParts, prefix: string, schema: Uint8Array): Promise<string> {
  return outputOf(await jobs.run({ name: 'checkSchema', schemaPrefix: prefix, input: () => ({ schema }) }), {
    field: 'schema',
    refused: (cause) => `schema: ${cause}`,
    exceeded: (limit) => `schema: cannot be compiled within ${limit}; simplify it`,
  });
}

/**
 * Yields the present values in pages. They may be of different revisions, because a value that is written meanwhile is
 * checked against the pending schema.
 */
function* presentValues(reader: StateReader, prefix: string): Generator<readonly SettingValue[]> {
  // A new schema aborts only the roll-outs of keys that it covers, so the objects above it that one may store count too.
  for (const above of keysAbove(prefix)) {
    const pending = Array.from(reader.rollouts.running.values(), ({ rollout, candidate }) =>
      above.startsWith(rollout.prefix) ? candidate.get(above.slice(rollout.prefix.length)) : null,
    );
    yield [reader.get(key(above))?.value, ...pending].flatMap((value) => (value ? { key: above, value } : []));
  }
  for (let range = prefixRange(prefix); ;) {
    const { records } = reader.range({ range, limit: PAGE_RECORDS, revision: null, keysOnly: false });
    let byteCount = 0;
    const page = records.filter(({ value }) => (byteCount += value.length) - value.length < PAGE_BYTES);
    const last = page.at(-1);
    if (last === undefined) return;
    yield page;
    range = { ...range, start: `${last.key}\0` };
  }
}
