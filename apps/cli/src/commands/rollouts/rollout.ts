import { InvalidArgumentError, type Command } from 'commander';
import type { Latchkey, Rollout, RolloutStatus, RolloutSummary } from '@latchkey/sdk';
import { CliError } from '../../cli-error.js';
import { listenForInterrupt } from '../../client/interrupt.js';
import { withClient } from '../../client/with-client.js';
import { EXIT_CODE } from '../../exit-code.js';
import { INSTANCE_COLUMN } from '../../output/instance-text.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { formatTable, type Column } from '../../output/table.js';
import { globalOptions } from '../arguments/global-options.js';
import { followRollout } from './follow-rollout.js';
import { firstOf, headline, phaseText } from './rollout-text.js';

type Flags = { readonly follow?: true; readonly comment?: string };
/** Returns the status to print, or null for none. */
type Action = (rollout: Rollout, flags: Flags & { readonly json: boolean }) => Promise<RolloutStatus | null>;

const COLUMNS: readonly Column<RolloutSummary>[] = [
  { heading: 'ID', cell: ({ id }) => String(id), align: 'right' },
  { heading: 'NAMESPACE', cell: ({ namespace }) => namespace },
  { heading: 'STARTED', cell: ({ startedAtMs }) => new Date(startedAtMs).toISOString() },
  { heading: 'PHASE', cell: ({ phase }) => phase },
  { heading: 'STAGE', cell: ({ stage, stages }) => (stages.length === 0 ? '-' : `${stage}/${stages.length}`) },
  { heading: 'KEYS', cell: ({ keys, keyCount }) => firstOf(keys, keyCount) },
  {
    heading: 'OUTCOME',
    cell: ({ revision, abort, endedBy }) =>
      abort?.message ?? (revision === null ? '-' : `revision ${revision}${endedBy === null ? '' : ', by hand'}`),
  },
];

export function addRolloutCommands(program: Command, output: Output): void {
  const parent = program
    .command('rollout')
    .summary('follow, promote and abort roll-outs of settings')
    .description('Manages the checks and roll-outs that --check and --rollout start.');
  addList(parent, output);
  addAction(parent.command('status'), output, (rollout, { follow, json }) =>
    follow === true ? followToEnd(rollout, json, output) : rollout.status(),
  )
    .description('Shows the phase of a roll-out, and its instances.')
    .option('--follow', 'show its progress until it ends, and fail if it is aborted');
  addAction(parent.command('promote'), output, async (rollout) => {
    await rollout.promote();
    return rollout.status();
  }).description('Stores the change now, even if no canary has applied it or proved healthy.');
  addAction(parent.command('abort'), output, async (rollout, { comment }) => {
    await rollout.abort(comment);
    return rollout.status();
  })
    .description('Ends a roll-out. Its canaries return to the stored settings.')
    .option('-m, --comment <text>', 'why, kept with the roll-out');
}

function addList(parent: Command, output: Output): void {
  parent
    .command('list')
    .description('Lists running and recent roll-outs, newest first.')
    .argument('[namespace]', 'default: all that you may read')
    .action(async (namespace: string | undefined, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const rollouts = await withClient(options, (latchkey) =>
        namespace === undefined ? latchkey.rollouts() : latchkey.config(namespace).rollouts(),
      );
      if (options.json) output.json({ rollouts });
      else output.line(rollouts.length === 0 ? 'no roll-outs' : formatTable(COLUMNS, rollouts));
    });
}

function addAction(command: Command, output: Output, act: Action): Command {
  return command
    .argument('<namespace>', 'or just the id')
    .argument('[id]', 'default: the newest roll-out of the namespace', parseId)
    .action(async (namespace: string, id: number | undefined, flags: Flags) => {
      const options = globalOptions(command);
      const status = await withClient(options, async (latchkey) =>
        act(await findRollout(latchkey, namespace, id), { ...flags, json: options.json }),
      );
      if (status === null) return;
      if (options.json) output.json(status);
      else output.line(statusText(status));
    });
}

async function findRollout(latchkey: Latchkey, namespace: string, id: number | undefined): Promise<Rollout> {
  const found = await latchkey.config(namespace).getRollout(id);
  if (found !== null) return found;
  const isId = id === undefined && /^\d+$/.test(namespace);
  const listed = isId ? (await latchkey.rollouts()).find((each) => String(each.id) === namespace) : undefined;
  if (listed !== undefined) return findRollout(latchkey, listed.namespace, listed.id);
  const subject = isId ? ` ${namespace}` : `${id === undefined ? '' : ` ${id}`} of ${namespace}`;
  throw new CliError(EXIT_CODE.notFoundOrHeld, `there is no roll-out${subject}`);
}

/** In text, the progress has said everything. */
async function followToEnd(rollout: Rollout, json: boolean, output: Output): Promise<RolloutStatus | null> {
  const interrupt = listenForInterrupt();
  const status = await followRollout(rollout, { json, output, interrupt }).finally(interrupt.stopListening);
  return json ? status : null;
}

function statusText(status: RolloutStatus): string {
  const { startedAtMs, author, comment, instances, instanceCount } = status;
  const note = (author === '' ? '' : ` by ${author}`) + (comment === '' ? '' : `: ${comment}`);
  const lines = [
    headline(status),
    printable(`started ${new Date(startedAtMs).toISOString()}${note}`),
    phaseText(status),
  ];
  if (instances.length === 0) return lines.join('\n');
  const table = formatTable(
    [INSTANCE_COLUMN, { heading: 'STATE', cell: ({ state }) => state }],
    instances.map((instance) => ({ instance, state: instance.state })),
  );
  const rest = instanceCount > instances.length ? [`and ${instanceCount - instances.length} more`] : [];
  return [...lines, '', table, ...rest].join('\n');
}

function parseId(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new InvalidArgumentError('Expected the id of a roll-out.');
  return Number(text);
}
