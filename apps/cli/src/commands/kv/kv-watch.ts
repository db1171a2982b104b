import { Option, type Command } from 'commander';
import type { KvEvent } from '@latchkey/sdk';
import { listenForInterrupt } from '../../processes/interrupt.js';
import { withClient } from '../../client/with-client.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions } from '../../client/global-options.js';
import { entryJson, textOrNull } from './kv-entry-json.js';
import { parseRevision } from '../../arguments/revision.js';

type WatchFlags = { readonly fromRevision?: number; readonly exact: boolean };

export function addKvWatchCommand(kv: Command, output: Output): void {
  const watch = kv
    .command('watch')
    .description('Prints every change under a key prefix until Ctrl-C.')
    .argument('<prefix>')
    .option('--exact', 'watch one exact key instead of a prefix', false)
    .addOption(new Option('--from-revision <revision>', 'start at this revision (inclusive)').argParser(parseRevision));
  watch.action(async (prefix: string, flags: WatchFlags, command: Command) => {
    const options = globalOptions(command);
    const { signal, stopListening } = listenForInterrupt();
    const since = flags.fromRevision === undefined ? {} : { fromRevision: flags.fromRevision };
    try {
      await withClient(options, async (latchkey) => {
        const range = flags.exact ? { key: prefix } : { prefix };
        for await (const event of latchkey.kv.watch(range, { ...since, signal })) {
          if (options.json) output.json(eventJson(event));
          else output.line(eventLine(event));
        }
      });
    } finally {
      stopListening();
    }
  });
}

function eventLine({ type, key, revision, entry }: KvEvent): string {
  if (entry === null) return `${revision} ${type} ${printable(key)}`;
  const text = textOrNull(entry.value);
  return `${revision} ${type} ${printable(key)} ${text === null ? `(${entry.value.length} bytes)` : printable(text)}`;
}

function eventJson({ type, key, revision, entry }: KvEvent): Readonly<Record<string, unknown>> {
  return { type, revision, ...(entry === null ? { key } : entryJson(entry)) };
}
