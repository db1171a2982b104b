import { InvalidArgumentError, type Command } from 'commander';
import { DEFAULT_ROLLOUT_TIMEOUT_MS } from '@latchkey/contracts';
import type { ConfigClient, Latchkey, Rollout, RolloutStatus, RolloutSummary } from '@latchkey/sdk';
import { CliError } from '../../cli-error.js';
import { listenForInterrupt } from '../../processes/interrupt.js';
import { withClient } from '../../client/with-client.js';
import { EXIT_CODE } from '../../exit-code.js';
import { INSTANCE_COLUMN } from '../../output/instance-text.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { formatTable, type Column } from '../../output/table.js';
import { globalOptions } from '../../client/global-options.js';
import { awaitPromotion } from '../../changes/await-acceptance.js';
import { lineOf } from '../../changes/diff-text.js';
import { warningText } from '../../changes/plan-text.js';
import { followRollout } from '../../changes/follow-rollout.js';
import { firstOf, headline, phaseText } from '../../changes/rollout-text.js';

type Flags = { readonly watch?: true; readonly force?: true; readonly comment?: string };
/** Returns the status to print, or null for none. */
type Action = (
  rollout: Rollout,
  flags: Flags & { readonly json: boolean },
  config: ConfigClient,
) => Promise<RolloutStatus | null>;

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
    isWhole: true,
  },
];

export function addRolloutCommands(program: Command, output: Output): void {
  const parent = program
    .command('rollout')
    .summary('follow, promote and abort roll-outs of settings')
    .description('Manages the checks and roll-outs that --if-accepted and --rollout start.');
  addList(parent, output);
  addAction(parent.command('status'), output, (rollout, { watch, json }, config) =>
    watch === true ? followToEnd(rollout, config, json, output) : rollout.status(),
  )
    .description('Shows the phase of a roll-out, the values that it tries, and its instances.')
    .option('--watch', 'show its progress until it ends, and fail if it is aborted');
  addAction(parent.command('promote'), output, async (rollout, { force }) => {
    await rollout.promote({ force: force === true });
    return rollout.status();
  })
    .description('Stores the change now, even if no canary has applied it or proved healthy.')
    .option('--force', 'store it even if an instance now rejects it');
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
      await withClient(options, async (latchkey) => {
        const rollout = await findRollout(latchkey, namespace, id);
        const status = await act(rollout, { ...flags, json: options.json }, latchkey.config(rollout.namespace));
        if (status === null) return;
        const candidate = await rollout.changes();
        if (options.json) output.json({ ...status, candidate });
        else output.line(statusText(status, candidate));
      });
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
async function followToEnd(rollout: Rollout, config: ConfigClient, json: boolean, output: Output): Promise<null> {
  const interrupt = listenForInterrupt();
  const following = { json, output, interrupt };
  try {
    const ended = await followRollout(rollout, following);
    if (ended === null) return null;
    const { newWarnings: warnings, ...status } = ended;
    const result = { ...status, revision: status.revision ?? 0 };
    // The document is the status itself.
    await awaitPromotion(
      config,
      { result, warnings, text: () => '', ...(!json && { status }) },
      status.timeoutMs === DEFAULT_ROLLOUT_TIMEOUT_MS ? undefined : status.timeoutMs,
      following,
    );
    return null;
  } finally {
    interrupt.stopListening();
  }
}

function statusText(status: RolloutStatus, { changes, omittedKeys }: Awaited<ReturnType<Rollout['changes']>>): string {
  const { startedAtMs, author, comment, instances, instanceCount } = status;
  const note = (author === '' ? '' : ` by ${author}`) + (comment === '' ? '' : `: ${comment}`);
  const lines = [
    headline(status),
    printable(`started ${new Date(startedAtMs).toISOString()}${note}`),
    phaseText(status),
    ...changes.map(lineOf),
    ...(status.keyCount > changes.length
      ? [printable(`values not shown: ${firstOf(omittedKeys, status.keyCount - changes.length).trim()}`)]
      : []),
    ...(status.warnings ?? []).map(warningText),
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
