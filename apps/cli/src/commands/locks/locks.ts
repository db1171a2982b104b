import type { InstanceInfo, WireLock, WireQueueEntry } from '@latchkey/contracts';
import { Option, type Command } from 'commander';
import type { Latchkey } from '@latchkey/sdk';
import { clusterNowMs } from '@latchkey/sdk-core';
import { formatDuration } from '@latchkey/text';
import { CliError } from '../../cli-error.js';
import { EXIT_CODE } from '../../exit-code.js';
import { withClient } from '../../client/with-client.js';
import { INSTANCE_COLUMN } from '../../output/instance-text.js';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import {
  clientOptions,
  consistencyOf,
  consistencyOption,
  type ConsistencyFlag,
} from '../../arguments/consistency-flag.js';
import { globalOptions } from '../../client/global-options.js';
import { historyTable } from './lock-history.js';
import { watchLocks } from './locks-watch.js';
import { timedText } from './timed-text.js';

const ONE_ENTRY = 'A client shows once, however many of its calls wait for a plain lock.';

type LocksFlags = { readonly prefix: string; readonly watch?: true; readonly history?: true };
type Selection = ConsistencyFlag & {
  readonly name: string | undefined;
  readonly prefix: string;
  readonly json: boolean;
};

type Line = {
  readonly lock: string;
  readonly state: string;
  readonly fencingToken: number | null;
  readonly forMs: number;
  readonly owner: unknown;
  readonly lease: string;
  readonly instance?: InstanceInfo | null;
};

export function addLocksCommand(program: Command, output: Output): void {
  program
    .command('locks')
    .argument('[name]', 'lock name (default: all locks in use)')
    .option('--prefix <prefix>', 'only locks with this name prefix', '')
    .option('--watch', 'print the list again after each change, until Ctrl-C')
    .addOption(
      new Option('--history', 'who held the named lock, when, and why it ended (last 100 holds)').conflicts('watch'),
    )
    .addOption(consistencyOption().conflicts(['watch', 'history']))
    .summary('list lock holders and waiters')
    .description(`Lists the holders and waiters of locks. ${ONE_ENTRY}`)
    .action(
      async (
        name: string | undefined,
        { prefix, watch, history, serializable }: LocksFlags & ConsistencyFlag,
        command: Command,
      ) => {
        const options = globalOptions(command);
        const selection = { name, prefix, json: options.json, serializable };
        if (history === true) {
          if (name === undefined) throw new CliError(EXIT_CODE.usage, '--history needs a lock name');
          const [holds, nowMs] = await withClient(options, (latchkey) =>
            Promise.all([latchkey.lock(name).history(), clusterNowMs(latchkey)]),
          );
          if (options.json) return output.json({ name, holds });
          return output.line(holds.length === 0 ? `no recorded holds of ${name}` : historyTable(holds, nowMs));
        }
        return withClient(
          options,
          (latchkey) => {
            if (watch !== true) return showLocks(latchkey, selection, output);
            return watchLocks(latchkey, name === undefined ? prefix : `${name}/`, output, () => {
              if (!options.json) output.line(`--- ${new Date().toISOString()}`);
              return showLocks(latchkey, selection, output);
            });
          },
          clientOptions(selection),
        );
      },
    );
}

async function showLocks(
  latchkey: Latchkey,
  { name, prefix, json, ...flags }: Selection,
  output: Output,
): Promise<void> {
  const read = consistencyOf(flags);
  const listing =
    name === undefined ? await latchkey.listLocks(prefix, read) : { locks: [await latchkey.lock(name).inspect(read)] };
  if (json) return output.json(name === undefined ? listing : listing.locks[0]);
  const lines = listing.locks.flatMap(linesOf);
  if (lines.length === 0) return output.line(name === undefined ? 'no locks' : `${name} is free`);
  output.line(locksTable(lines));
  if (listing.locks.some(({ queue }) => queue.length > 0)) output.note(ONE_ENTRY);
  if (listing.more === true)
    output.note('latchkey: the list was cut at 10,000 locks or 3 MiB; narrow it with --prefix');
  else if (listing.locks.some(({ more }) => more)) output.note('latchkey: the queue was cut at 3 MiB');
}

function linesOf({ name, limit, holders, queue }: WireLock): readonly Line[] {
  const kindOf = ({ mode, weight }: WireQueueEntry): string =>
    ({ exclusive: '', shared: ' (shared)', semaphore: ` (${weight} of ${limit})` })[mode];
  return [
    ...holders.map((each) => ({
      ...each,
      lock: name,
      state: (each.delayed === true ? 'lock delay' : 'held') + kindOf(each) + timedText(each),
      lease: each.holdId ?? each.lease,
      forMs: each.sinceMs,
    })),
    ...queue.map((each) => ({
      ...each,
      lock: name,
      state: `waits, place ${each.position}${kindOf(each)}${timedText(each)}`,
      fencingToken: null,
      forMs: each.waitedMs,
    })),
  ];
}

function locksTable(lines: readonly Line[]): string {
  return formatTable<Line>(
    [
      { heading: 'LOCK', cell: (line) => line.lock },
      { heading: 'STATE', cell: (line) => line.state },
      { heading: 'FOR', cell: (line) => formatDuration(line.forMs), align: 'right' },
      { heading: 'TOKEN', cell: (line) => String(line.fencingToken ?? '-'), align: 'right' },
      { heading: 'LEASE', cell: (line) => line.lease },
      { heading: 'OWNER', cell: (line) => (line.owner === null ? '-' : JSON.stringify(line.owner)) },
      INSTANCE_COLUMN,
    ],
    lines,
  );
}
