import type { NamespaceSchemas } from '@latchkey/config/files';
import { objectStance, strongestStance, WorkBudget } from '@latchkey/config/schemas';
import { MAX_VALUE_BYTES } from '@latchkey/contracts';
import { settingJson } from './setting-json.js';
import type { ValidatorCache } from './validator-cache.js';

/** `prefix` is within the namespace, and `schema` is JSON text as UTF-8 bytes. */
export type PrefixSchema = { readonly prefix: string; readonly schema: string };

/**
 * Lets an import consult the JSON Schemas of its namespace. A file does not say whether a map is one setting or a folder of
 * settings, so the import asks what the schemas of that key expect. A schema covers every key that starts with its prefix.
 * These answers only decide how the file is split: the node still validates what is written.
 */
export function namespaceSchemas(stored: readonly PrefixSchema[], cache: ValidatorCache): NamespaceSchemas {
  // A schema's stance says whether it describes only objects (`wants`), objects among other types (`allows`), or none.
  const schemas = stored.map((each) => ({
    ...each,
    stance: objectStance(settingJson(Buffer.from(each.schema, 'latin1'))),
  }));
  const covering = (key: string): typeof schemas => schemas.filter(({ prefix }) => key.startsWith(prefix));
  return {
    stanceAt: (key) => strongestStance(covering(key).map(({ stance }) => stance)),
    hasSchemaBelow: (key) => schemas.some(({ prefix }) => prefix.startsWith(`${key}/`)),
    accepts: (key, value) =>
      covering(key).every(({ prefix, schema }) => {
        const bytes = Buffer.from(JSON.stringify(value));
        return (
          bytes.length <= MAX_VALUE_BYTES &&
          cache.use(schema, (validate) => validate(bytes, new WorkBudget(), { key, prefix })) === null
        );
      }),
  };
}
