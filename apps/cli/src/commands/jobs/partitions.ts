import { PartitionKeys } from '@latchkey/contracts';
import { readGroup, readGroups, type GroupStatus, type MemberStatus, type PartitionStatus } from '@latchkey/job-status';
import { compare, operation, type Latchkey } from '@latchkey/sdk';
import type { Command } from 'commander';
import { CliError, usageError } from '../../cli-error.js';
import { withClient } from '../../client/with-client.js';
import { EXIT_CODE } from '../../exit-code.js';
import { INSTANCE_COLUMN, instanceText } from '../../output/instance-text.js';
import type { Output } from '../../output/output.js';
import { formatTable, printable, type Column } from '../../output/table.js';
import { globalOptions } from '../arguments/global-options.js';
import { clusterProblems, grantedPrefixes, readerOf } from './job-sources.js';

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
  { heading: 'STATE', cell: ({ state, isCoordinator }) => state + (isCoordinator ? ', coordinator' : '') },
  INSTANCE_COLUMN,
];

export function addPartitionsCommand(program: Command, output: Output): void {
  program
    .command('partitions')
    .argument('[group]', 'show the members and partitions of this group')
    .option(
      '--reset',
      'delete the group and its checkpoints, so that it can take another count; it must have no members',
    )
    .summary('show which replica runs which partition')
    .description('Lists the partition groups, and what is moving, failing, stuck, delayed or unassigned in them.')
    .action(async (name: string | undefined, { reset }: { readonly reset?: true }, command: Command) => {
      const options = globalOptions(command);
      if (reset && name === undefined) throw usageError('--reset needs the name of a group');
      await withClient(options, async (latchkey) => {
        const read = readerOf(latchkey);
        const group = name === undefined ? undefined : await readGroup(read, latchkey.partitions(name).name);
        if (group === null)
          throw new CliError(EXIT_CODE.notFoundOrHeld, `there is no partition group ${name}`, 'NOT_FOUND');
        if (reset && group !== undefined) {
          await resetGroup(latchkey, new PartitionKeys(group.name));
          return options.json
            ? output.json({ name, reset })
            : output.line(printable(`deleted ${name} and its checkpoints`));
        }
        const groups =
          group === undefined ? await readGroups(read, await grantedPrefixes('partitions/', options, output)) : [group];
        const problems = await clusterProblems(
          latchkey,
          new Set(groups.flatMap(({ members }) => members.map(({ id }) => id))),
        );
        if (options.json) return output.json({ groups, problems });
        output.line(groups.length === 0 ? 'no partition groups' : formatTable(GROUP_COLUMNS, groups));
        if (group?.members.length) output.line(`\n${formatTable(MEMBER_COLUMNS, group.members)}`);
        if (group?.partitions.length) output.line(`\n${partitionTable(group)}`);
        const own = groups.flatMap((each) => each.problems.map((problem) => `${each.name}: ${problem}`));
        for (const problem of [...own, ...problems]) output.line(printable(`warning: ${problem}`));
      });
    });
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

function partitionTable({ members, partitions }: GroupStatus): string {
  const names = new Map(members.map(({ id, instance }) => [id, instance === null ? id : instanceText(instance)]));
  const nameOf = (id: string | null): string => (id === null ? '-' : (names.get(id) ?? id));
  return formatTable<PartitionStatus>(
    [
      { heading: 'PARTITION', cell: ({ name }) => name },
      { heading: 'STATE', cell: ({ state }) => state },
      { heading: 'OWNER', cell: ({ owner }) => nameOf(owner) },
      {
        heading: 'DETAIL',
        cell: ({ error, owner, assignee }) =>
          error ?? (assignee === null || owner === assignee ? '' : `to ${nameOf(assignee)}`),
        isWhole: true,
      },
    ],
    partitions,
  );
}
