import type { Command } from 'commander';
import { usageError } from '../../cli-error.js';
import { withClient } from '../../client/with-client.js';
import type { Output } from '../../output/output.js';
import { globalOptions } from '../../client/global-options.js';
import { printable } from '../../output/printable.js';
import { formatTable } from '../../output/table.js';
import { parseConfigPrefix } from './config-path.js';
import { readJsonInput } from '../../arguments/input-file.js';

const PREFIX_HELP = 'namespace with an optional key prefix: payments/limits/';

export function addSchemaCommands(config: Command, output: Output): void {
  const schema = config.command('schema').description('Manages the JSON Schemas that values must match.');
  const store = async (path: string, value: object | boolean | null, command: Command): Promise<void> => {
    const options = globalOptions(command);
    const { namespace, prefix } = parseConfigPrefix(path);
    const result = await withClient(options, async (latchkey) => {
      const client = latchkey.config(namespace);
      const prefixes = value === null ? (await client.schemas()).map((each) => each.prefix) : [prefix];
      const stored = await client.setSchema(prefix, value);
      if (!prefixes.includes(prefix))
        output.note(
          printable(
            `warning: ${path} had no schema of its own; "config schema list ${namespace}" shows the prefixes that do`,
          ),
        );
      return stored;
    });
    if (options.json) output.json({ prefix, ...result });
    else output.line(value === null ? `${path} has no schema now` : `values under ${path} must now match the schema`);
  };
  schema
    .command('set')
    .description('Sets the schema for the value of each key under a prefix. Refused if a present value breaks it.')
    .argument('<prefix>', PREFIX_HELP)
    .argument('<file>', 'a JSON Schema, or - for standard input')
    .action(async (path: string, file: string, _flags: unknown, command: Command) => {
      const value = await readJsonInput(file, output);
      if (value === null || (typeof value !== 'object' && typeof value !== 'boolean'))
        throw usageError(`${file}: a schema must be an object or a boolean`);
      await store(path, value, command);
    });
  schema
    .command('delete')
    .description('Removes the schema of a prefix.')
    .argument('<prefix>', PREFIX_HELP)
    .action((path: string, _flags: unknown, command: Command) => store(path, null, command));
  schema
    .command('list')
    .description('Lists the schemas of a namespace.')
    .argument('<namespace>')
    .action(async (namespace: string, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const schemas = await withClient(options, (latchkey) => latchkey.config(namespace).schemas());
      if (options.json) return output.json({ schemas });
      if (schemas.length === 0) return output.line(`no schemas in ${namespace}`);
      output.line(
        formatTable(
          [
            { heading: 'PREFIX', cell: (row) => `${namespace}/${row.prefix}` },
            { heading: 'SCHEMA', cell: (row) => JSON.stringify(row.schema) },
          ],
          schemas,
        ),
      );
    });
}
