import { buffer } from 'node:stream/consumers';
import { Option, type Command } from 'commander';
import type { Warned } from '@latchkey/contracts';
import type { KvEntry, PutOptions } from '@latchkey/sdk';
import { withClient } from '../../client/with-client.js';
import { keyNotFound, usageError } from '../../cli-error.js';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import {
  clientOptions,
  consistencyOf,
  consistencyOption,
  type ConsistencyFlag,
} from '../../arguments/consistency-flag.js';
import { globalOptions } from '../../client/global-options.js';
import { remarkLines } from '../../changes/plan-text.js';
import { entryJson, textOrNull } from './kv-entry-json.js';
import { addKvTxnCommand } from './kv-txn.js';
import { addKvWatchCommand } from './kv-watch.js';
import { parseRevision } from '../../arguments/revision.js';

export function addKvCommands(program: Command, output: Output): void {
  const kv = program
    .command('kv')
    .summary('read, write and watch raw keys')
    .description('The underlying key-value store: keys are strings, values are bytes.');
  addGet(kv, output);
  addPut(kv, output);
  addDelete(kv, output);
  addRange(kv, output);
  addKvTxnCommand(kv, output);
  addKvWatchCommand(kv, output);
}

type ReadFlags = ConsistencyFlag & { readonly revision?: number };

function readOptions({ revision, ...flags }: ReadFlags): { revision?: number; consistency?: 'serializable' } {
  return { ...(revision === undefined ? {} : { revision }), ...consistencyOf(flags) };
}

function addGet(kv: Command, output: Output): void {
  kv.command('get')
    .description('Prints a value.')
    .option('--raw', 'write the exact bytes: no added newline, no escaping', false)
    .argument('<key>')
    .addOption(new Option('--revision <revision>', 'read at this revision').argParser(parseRevision))
    .addOption(consistencyOption())
    .action(async (key: string, flags: ReadFlags & { readonly raw: boolean }, command: Command) => {
      const options = globalOptions(command);
      if (flags.raw && options.json) throw usageError('--raw cannot be combined with --json');
      const entry = await withClient(
        options,
        (latchkey) => latchkey.kv.get(key, readOptions(flags)),
        clientOptions(flags),
      );
      if (entry === null) throw keyNotFound(key);
      if (options.json) return output.json(entryJson(entry));
      const text = textOrNull(entry.value);
      if (flags.raw || (text === null && !process.stdout.isTTY)) output.bytes(entry.value);
      else if (text === null)
        output.line(`(${entry.value.length} bytes of binary data; use --raw or redirect to a file)`);
      else output.line(text.replace(/\n$/, ''));
    });
}

type PutFlags = { readonly lease?: string; readonly ifRevision?: number };

function addPut(kv: Command, output: Output): void {
  kv.command('put')
    .description('Writes a key.')
    .argument('<key>')
    .argument('<value>', '"-" reads it from stdin')
    .option('--lease <id>', 'attach the key to this lease')
    .addOption(
      new Option(
        '--if-revision <revision>',
        'only if the key is at this revision (0: only if it does not exist)',
      ).argParser(parseRevision),
    )
    .action(async (key: string, value: string, flags: PutFlags, command: Command) => {
      const options = globalOptions(command);
      const bytes = value === '-' ? await buffer(process.stdin) : value;
      const conditions: PutOptions = flags;
      // The put of a setting has the notes of any other write.
      const { revision, notes = [] }: Warned & { readonly revision: number } = await withClient(options, (latchkey) =>
        latchkey.kv.put(key, bytes, conditions),
      );
      for (const line of remarkLines(
        [],
        notes.filter(({ code }) => code === 'PLAIN_SECRET'),
      ))
        output.note(line);
      if (options.json) output.json({ key, revision });
      else output.line(`revision ${revision}`);
    });
}

function addDelete(kv: Command, output: Output): void {
  kv.command('delete')
    .description('Deletes a key, or all keys with a prefix, in one revision.')
    .argument('<key>')
    .option('--prefix', 'treat <key> as a prefix', false)
    .action(async (key: string, { prefix }: { readonly prefix: boolean }, command: Command) => {
      const options = globalOptions(command);
      const range = prefix ? { prefix: key } : { key };
      const { revision, deleted } = await withClient(options, (latchkey) => latchkey.kv.delete(range));
      if (deleted === 0) throw keyNotFound(key);
      if (options.json) output.json({ revision, deleted });
      else output.line(`deleted ${deleted} (revision ${revision})`);
    });
}

type RangeFlags = ReadFlags & {
  readonly limit?: number;
  readonly to?: string;
  readonly keysOnly: boolean;
};

function addRange(kv: Command, output: Output): void {
  kv.command('range')
    .description('Lists the keys with a prefix or, with --to, in the range from <prefix> to that key.')
    .argument('<prefix>')
    .option('--to <key>', 'end of the range (exclusive)')
    .addOption(new Option('--limit <count>', 'maximum number of keys').argParser(parseRevision))
    .addOption(new Option('--all', 'list every key, as without --limit').conflicts('limit'))
    .option('--keys-only', 'omit values', false)
    .addOption(new Option('--revision <revision>', 'read at this revision').argParser(parseRevision))
    .addOption(consistencyOption())
    .action(async (prefix: string, flags: RangeFlags, command: Command) => {
      const options = globalOptions(command);
      const range = flags.to === undefined ? { prefix } : { from: prefix, to: flags.to };
      const read = {
        ...readOptions(flags),
        keysOnly: flags.keysOnly,
        ...(flags.limit === undefined ? {} : { limit: flags.limit }),
      };
      const result = await withClient(options, (latchkey) => latchkey.kv.range(range, read), clientOptions(flags));
      const { entries, revision, count, more } = result;
      if (options.json) return output.json({ revision, count, more, entries: entries.map(entryJson) });
      output.line(entries.length === 0 ? 'no keys' : rangeTable(entries, flags.keysOnly));
      if (more) output.note(`${entries.length} of ${count} keys; raise --limit to see more`);
    });
}

function rangeTable(entries: readonly KvEntry[], keysOnly: boolean): string {
  const columns = [
    { heading: 'KEY', cell: (entry: KvEntry) => entry.key },
    { heading: 'REVISION', cell: (entry: KvEntry) => String(entry.modRevision), align: 'right' as const },
    { heading: 'VERSION', cell: (entry: KvEntry) => String(entry.version), align: 'right' as const },
    { heading: 'LEASE', cell: (entry: KvEntry) => entry.lease ?? '-' },
  ];
  const value = {
    heading: 'VALUE',
    cell: (entry: KvEntry) => textOrNull(entry.value) ?? `(${entry.value.length} bytes)`,
  };
  return formatTable<KvEntry>(keysOnly ? columns : [...columns, value], entries);
}
