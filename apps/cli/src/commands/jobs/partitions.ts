import { PartitionKeys, type MoveRecord } from '@latchkey/contracts';
import {
  clusterProblemsOf,
  readGroup,
  readGroups,
  type GroupOptions,
  type GroupStatus,
  type MemberStatus,
  type PartitionStatus,
} from '@latchkey/job-status';
import { compare, LatchkeyError, operation, type Latchkey } from '@latchkey/sdk';
import type { Command } from 'commander';
import { instanceText } from '@latchkey/text';
import { CliError, usageError } from '../../cli-error.js';
import { withClient } from '../../client/with-client.js';
import { EXIT_CODE } from '../../exit-code.js';
import { INSTANCE_COLUMN } from '../../output/instance-text.js';
import type { Output } from '../../output/output.js';
import { formatTable, printable, type Column } from '../../output/table.js';
import { globalOptions, type GlobalOptions } from '../../client/global-options.js';
import { authorOf, grantedPrefixes, readerOf } from './job-sources.js';

const GROUP_COLUMNS: readonly Column<GroupStatus>[] = [
  { heading: 'GROUP', cell: ({ name }) => name },
  { heading: 'MEMBERS', cell: ({ members }) => String(members.length), align: 'right' },
  { heading: 'SHARES', cell: ({ members }) => shareRange(members.map(({ share }) => share)), align: 'right' },
  {
    heading: 'PARTITIONS',
    cell: ({ counts }) =>
      Object.entries(counts)
        .map(([state, count]) => `${count} ${state}`)
        .join(', ') || 'none',
  },
];

const MEMBER_COLUMNS: readonly Column<MemberStatus>[] = [
  { heading: 'MEMBER', cell: ({ id }) => id },
  { heading: 'SHARE', cell: ({ share }) => String(share), align: 'right' },
  {
    heading: 'STATE',
    cell: ({ state, isCoordinator }) => state + (isCoordinator ? ', coordinator' : ''),
  },
  INSTANCE_COLUMN,
];

type Flags = { readonly reset?: true; readonly move?: string; readonly author?: string; readonly comment?: string };

export function addPartitionsCommand(program: Command, output: Output): void {
  program
    .command('partitions')
    .argument('[group]', 'show the members and partitions of this group')
    .option(
      '--reset',
      'delete the group and its checkpoints, so that it can take another count; it must have no members',
    )
    .option(
      '--move <name>',
      'hand this partition to another member, and wait up to 30s (or --timeout) until that owns it',
    )
    .option('--author <name>', 'who asks for the move, shown beside the partition')
    .option('-m, --comment <text>', 'why, shown beside the partition')
    .summary('show which replica runs which partition')
    .description('Lists the partition groups, and what is moving, failing, stuck, delayed or unassigned in them.')
    .action(async (name: string | undefined, { reset, move, author, comment }: Flags, command: Command) => {
      const options = globalOptions(command);
      if (reset && move !== undefined) throw usageError('--reset and --move cannot be combined');
      if ((reset || move !== undefined) && name === undefined)
        throw usageError(`${reset ? '--reset' : '--move'} needs the name of a group`);
      if (move === undefined && (author ?? comment) !== undefined)
        throw usageError('--author and --comment need --move');
      const timeoutMs = command.getOptionValueSourceWithGlobals('timeout') === 'cli' ? options.timeoutMs : undefined;
      const report = (json: object, text: string): void =>
        options.json ? output.json(json) : output.line(printable(text));
      await withClient(options, async (latchkey) => {
        if (name === undefined || (!reset && move === undefined)) return show(latchkey, name, options, output);
        if (move === undefined) {
          await requireGroup(latchkey, name);
          await resetGroup(latchkey, new PartitionKeys(name));
          return report({ name, reset }, `deleted ${name} and its checkpoints`);
        }
        const moved = await latchkey
          .partitions(name)
          .move(move, { author: await authorOf(options, author), comment, timeoutMs })
          .catch((error: unknown) => {
            const isRefused = error instanceof LatchkeyError && error.code === 'CONFLICT';
            throw isRefused ? new CliError(EXIT_CODE.conditionFailed, error.message, error.code) : error;
          });
        const nameOf = memberNames(await requireGroup(latchkey, name));
        report({ name, partition: move, ...moved }, `moved ${move} from ${nameOf(moved.from)} to ${nameOf(moved.to)}`);
      });
    });
}

async function requireGroup(latchkey: Latchkey, name: string, facts?: GroupOptions): Promise<GroupStatus> {
  const group = await readGroup(readerOf(latchkey), latchkey.partitions(name).name, facts);
  if (group === null) throw new CliError(EXIT_CODE.notFoundOrHeld, `there is no partition group ${name}`, 'NOT_FOUND');
  return group;
}

async function show(
  latchkey: Latchkey,
  name: string | undefined,
  options: GlobalOptions,
  output: Output,
): Promise<void> {
  const prefixes = name === undefined ? await grantedPrefixes('partitions/', options, output) : [];
  const read = async (facts?: GroupOptions): Promise<readonly GroupStatus[]> =>
    name === undefined ? readGroups(readerOf(latchkey), prefixes, facts) : [await requireGroup(latchkey, name, facts)];
  const plain = await read();
  const ids = new Set(plain.flatMap(({ members }) => members.map(({ id }) => id)));
  const isOverQuota = (await latchkey.status()).node?.quota?.state === 'exceeded';
  // Nodes of early releases cannot list instances, so a cluster without members is not asked.
  const facts = { isOverQuota, instances: ids.size === 0 ? [] : await latchkey.instances() };
  // Each group has those that affect it. They also stand alone, for scripts and for a cluster without groups.
  const problems = clusterProblemsOf(ids, facts);
  const groups = problems.length === 0 ? plain : await read(facts);
  const group = name === undefined ? undefined : groups[0];
  if (options.json) return output.json({ groups, problems });
  output.line(groups.length === 0 ? 'no partition groups' : formatTable(GROUP_COLUMNS, groups));
  if (group?.members.length) output.line(`\n${formatTable(MEMBER_COLUMNS, group.members)}`);
  if (group?.partitions.length) output.line(`\n${partitionTable(group)}`);
  const own = groups.flatMap((each) =>
    each.problems.filter((problem) => !problems.includes(problem)).map((problem) => `${each.name}: ${problem}`),
  );
  for (const problem of [...own, ...problems]) output.line(printable(`warning: ${problem}`));
  for (const each of groups) if (each.needsAttention) output.note(printable(`latchkey: ${each.name} needs attention`));
}

async function resetGroup({ kv }: Latchkey, { group, prefix, members }: PartitionKeys): Promise<void> {
  const { succeeded } = await kv
    .txn()
    .if(compare({ prefix: members }).version.equals(0))
    .then(operation.delete({ prefix }))
    .commit();
  if (!succeeded)
    throw new CliError(EXIT_CODE.conditionFailed, `${group} still has members; stop them first`, 'CONFLICT');
}

const shareRange = (shares: readonly number[]): string =>
  shares.length === 0 ? '-' : [...new Set([Math.min(...shares), Math.max(...shares)])].join(' to ');

function memberNames({ members }: GroupStatus): (id: string | null) => string {
  const names = new Map(members.map(({ id, instance }) => [id, instance === null ? id : instanceText(instance)]));
  return (id) => (id === null ? '-' : (names.get(id) ?? id));
}

const describeMove = ({ author, comment }: MoveRecord): string => `moved by ${author}${comment ? `: ${comment}` : ''}`;

function partitionTable(group: GroupStatus): string {
  const nameOf = memberNames(group);
  return formatTable<PartitionStatus>(
    [
      { heading: 'PARTITION', cell: ({ name }) => name },
      { heading: 'STATE', cell: ({ state }) => state },
      { heading: 'OWNER', cell: ({ owner }) => nameOf(owner) },
      {
        heading: 'DETAIL',
        cell: ({ error, owner, assignee, moved }) =>
          [
            error ?? (assignee === null || owner === assignee ? '' : `to ${nameOf(assignee)}`),
            moved && describeMove(moved),
          ]
            .filter(Boolean)
            .join('; '),
        isWhole: true,
      },
    ],
    group.partitions,
  );
}
