import { Option, type Command } from 'commander';
import type { ConfigChange, RevealOptions } from '@latchkey/sdk';
import { listenForInterrupt } from '../../processes/interrupt.js';
import { withClient } from '../../client/with-client.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { parseConfigPrefix } from './config-path.js';
import { globalOptions } from '../../client/global-options.js';
import { showValue } from '../../arguments/json-value.js';
import { parseRevision } from '../../arguments/revision.js';
import { layersOption, viewOf, type LayersFlag } from './layers-flag.js';
import { revealOption } from './secret-flags.js';

type WatchFlags = LayersFlag & RevealOptions & { readonly fromRevision?: number };

export function addConfigWatchCommand(config: Command, output: Output): void {
  config
    .command('watch')
    .description('Prints every change until Ctrl-C. Resumes after a failover without missing events.')
    .argument('<prefix>', 'namespace with an optional key prefix: payments/limits/')
    .addOption(new Option('--from-revision <revision>', 'start at this revision (inclusive)').argParser(parseRevision))
    .addOption(layersOption().conflicts('fromRevision'))
    .addOption(revealOption())
    .action(async (path: string, { fromRevision, reveal, ...flags }: WatchFlags, command: Command) => {
      const options = globalOptions(command);
      const { namespace, prefix } = parseConfigPrefix(path);
      const { signal, stopListening } = listenForInterrupt();
      try {
        await withClient(options, async (latchkey) => {
          const since = fromRevision === undefined ? {} : { fromRevision };
          for await (const change of viewOf(latchkey, namespace, flags).watch(prefix, {
            ...since,
            signal,
            reveal,
            mask: true,
          })) {
            if (options.json) output.json(change);
            else
              for (const line of changeLines(change))
                output.line('namespace' in change ? `${line} (${printable(change.namespace)})` : line);
          }
        });
      } finally {
        stopListening();
      }
    });
}

function changeLines(change: ConfigChange): readonly string[] {
  switch (change.type) {
    case 'set':
      return [`${change.revision} set ${printable(change.key)} ${printable(showValue(change.value))}`];
    case 'delete':
      return [`${change.revision} delete ${printable(change.key)}`];
    case 'reset':
      // What lies between was compacted away: this is all there is now.
      return [
        `${change.revision} reset ${printable(change.key)}`,
        ...change.entries.map(
          (entry) => `${change.revision} now ${printable(entry.key)} ${printable(showValue(entry.value))}`,
        ),
      ];
  }
}
