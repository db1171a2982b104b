import type { InstanceInfo } from '@latchkey/contracts';
import type { Command } from 'commander';
import { formatDuration } from '@latchkey/text';
import { requestJson, type HttpOptions } from '../../client/http-client.js';
import { INSTANCE_COLUMN } from '../../output/instance-text.js';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import { globalOptions } from '../../client/global-options.js';
import { showValue } from '../../arguments/json-value.js';

type Candidate = {
  readonly lease: string;
  readonly fencingToken: number;
  readonly value: unknown;
  readonly instance?: InstanceInfo | null;
};
type Election = {
  readonly name: string;
  readonly leader: (Candidate & { readonly sinceMs: number }) | null;
  readonly candidates: readonly (Candidate & { readonly position: number; readonly waitedMs: number })[];
  readonly more?: true;
};
type Listing = { readonly elections: readonly Election[]; readonly more?: true };
type Line = Omit<Candidate, 'fencingToken'> & {
  readonly name: string;
  readonly state: string;
  readonly fencingToken: number | null;
  readonly forMs: number;
};

export function addElectionsCommand(program: Command, output: Output): void {
  program
    .command('elections')
    .argument('[name]', 'election name (default: all elections with a leader)')
    .option('--prefix <prefix>', 'only elections with this name prefix')
    .summary('list leaders and candidates')
    .description('Lists the leaders and candidates of elections.')
    .action(async (name: string | undefined, { prefix }: { readonly prefix?: string }, command: Command) => {
      const options = globalOptions(command);
      if (name !== undefined && prefix !== undefined) command.error('error: give a name or --prefix, not both');
      const listing =
        name === undefined ? await listElections(options, prefix) : { elections: [await readElection(options, name)] };
      if (options.json) return output.json(name === undefined ? listing : listing.elections[0]);
      const lines = listing.elections.flatMap(linesOf);
      if (lines.length === 0) return output.line(name === undefined ? 'no elections' : `${name} has no leader`);
      output.line(electionsTable(lines));
      if (listing.more === true)
        output.note('latchkey: the list was cut at 10,000 elections or 3 MiB; narrow it with --prefix');
      else if (listing.elections.some(({ more }) => more)) output.note('latchkey: the queue was cut at 3 MiB');
    });
}

// The casts state the wire contracts of the paths.
export async function readElection(options: HttpOptions, name: string): Promise<Election> {
  const path = `/v1/elections/-?name=${encodeURIComponent(name)}`;
  return (await requestJson(options, { method: 'GET', path })) as Election;
}

async function listElections(options: HttpOptions, prefix: string = ''): Promise<Listing> {
  const path = `/v1/elections?prefix=${encodeURIComponent(prefix)}`;
  return (await requestJson(options, { method: 'GET', path })) as Listing;
}

function linesOf({ name, leader, candidates }: Election): readonly Line[] {
  return [
    ...(leader === null ? [] : [{ ...leader, name, state: 'leads', forMs: leader.sinceMs }]),
    ...candidates.map((each) => ({
      ...each,
      name,
      state: `waits, place ${each.position}`,
      fencingToken: null,
      forMs: each.waitedMs,
    })),
  ];
}

function electionsTable(lines: readonly Line[]): string {
  return formatTable<Line>(
    [
      { heading: 'ELECTION', cell: ({ name }) => name },
      { heading: 'STATE', cell: ({ state }) => state },
      { heading: 'FOR', cell: ({ forMs }) => formatDuration(forMs), align: 'right' },
      { heading: 'TOKEN', cell: ({ fencingToken }) => String(fencingToken ?? '-'), align: 'right' },
      { heading: 'LEASE', cell: ({ lease }) => lease },
      INSTANCE_COLUMN,
      { heading: 'VALUE', cell: ({ value }) => showValue(value) },
    ],
    lines,
  );
}
