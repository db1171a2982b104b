import { setTimeout as delay } from 'node:timers/promises';
import type { MembersResult } from '@latchkey/contracts';
import type { Command } from 'commander';
import { requestJson, type HttpRequest } from '../../client/http-client.js';
import { RequestFailure, ServiceError } from '../../client/service-error.js';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import { globalOptions } from '../../client/global-options.js';

/** Long enough for a node that was started just before to connect and catch up. */
const PROMOTE_WAIT_MS = 60_000;
const PROMOTE_RETRY_MS = 250;

type Row = MembersResult['members'][number];

/** Adds the `member` commands. Any node forwards their requests to the leader. */
export function addMemberCommands(program: Command, output: Output): void {
  const member = program
    .command('member')
    .summary('list, add, promote and remove nodes')
    .description(
      'Manages cluster membership. A new node joins as a non-voting learner and is promoted when it has caught up.',
    );
  addList(member, output);
  addAdd(member, output);
  addPromote(member, output);
  addRemove(member, output);
}

function addList(member: Command, output: Output): void {
  member
    .command('list')
    .description('Lists the members and their replication lag.')
    .action(async (_flags: unknown, command: Command) => {
      const result = await askForMembers(command, { method: 'GET', path: MEMBERS_PATH });
      if (globalOptions(command).json) return output.json(result);
      output.line(membersTable(result));
      if (result.leaderId === null) output.note('latchkey: no leader is reachable; showing the local view of one node');
    });
}

function addAdd(member: Command, output: Output): void {
  member
    .command('add')
    .description(
      'Adds a node as a learner. Start it with LATCHKEY_JOIN=true ("latchkey node --join"), before or after.',
    )
    .argument('<id>', 'node id')
    .argument('<peerUrl>', 'advertised peer URL, such as http://10.0.0.4:7401')
    .action(async (id: string, peerUrl: string, _flags: unknown, command: Command) => {
      const result = await askForMembers(command, { method: 'POST', path: MEMBERS_PATH, body: { id, peerUrl } });
      tell(command, output, result, `added ${id} as a learner; when it has caught up: latchkey member promote ${id}`);
    });
}

function addPromote(member: Command, output: Output): void {
  member
    .command('promote')
    .description('Promotes a learner to voter. Waits for it to catch up, for a minute unless --timeout is given.')
    .argument('<id>')
    .action(async (id: string, _flags: unknown, command: Command) => {
      const result = await promoteWhenReady(id, command, output);
      tell(command, output, result, `promoted ${id}`);
    });
}

async function promoteWhenReady(id: string, command: Command, output: Output): Promise<MembersResult> {
  const { json, timeoutMs } = globalOptions(command);
  const isLimited = command.getOptionValueSourceWithGlobals('timeout') === 'cli';
  const deadlineMs = performance.now() + (isLimited ? timeoutMs : PROMOTE_WAIT_MS);
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await askForMembers(command, { method: 'POST', path: `${memberPath(id)}/promote` });
    } catch (error) {
      // A node's own refusal; endpoints that are down fail at once.
      const mayPass = error instanceof ServiceError && error.retry === 'safe' && !(error instanceof RequestFailure);
      if (!mayPass || performance.now() >= deadlineMs) throw error;
      if (isFirst && !json) output.note(`${error.message}; still waiting`);
    }
    await delay(PROMOTE_RETRY_MS);
  }
}

function addRemove(member: Command, output: Output): void {
  member
    .command('remove')
    .description('Removes a member, which may be the leader. Its process exits with code 5.')
    .argument('<id>')
    .action(async (id: string, _flags: unknown, command: Command) => {
      const result = await askForMembers(command, { method: 'DELETE', path: memberPath(id) }).catch(
        (error: unknown) => {
          const isDone = error instanceof ServiceError && error.code === 'NOT_FOUND' && error.isRepeat;
          if (!isDone) throw error;
          return askForMembers(command, { method: 'GET', path: MEMBERS_PATH });
        },
      );
      tell(command, output, result, `removed ${id}`);
    });
}

const MEMBERS_PATH = '/v1/members';
const memberPath = (id: string): string => `${MEMBERS_PATH}/${encodeURIComponent(id)}`;

async function askForMembers(command: Command, request: HttpRequest): Promise<MembersResult> {
  // The wire contract of /v1/members.
  return (await requestJson(globalOptions(command), request)) as MembersResult;
}

function tell(command: Command, output: Output, result: MembersResult, sentence: string): void {
  if (globalOptions(command).json) output.json(result);
  else output.line(`${sentence}\n${membersTable(result)}`);
}

function membersTable({ leaderId, lastLogIndex, members }: MembersResult): string {
  return formatTable<Row>(
    [
      { heading: 'NODE', cell: ({ id }) => id },
      { heading: 'ROLE', cell: ({ id, role }) => (id === leaderId ? 'leader' : role) },
      { heading: 'PEER URL', cell: ({ peerUrl }) => (peerUrl === '' ? '?' : peerUrl) },
      { heading: 'CONNECTED', cell: ({ connected }) => (connected ? 'yes' : 'no') },
      { heading: 'BEHIND', cell: ({ matchIndex }) => behind(matchIndex, lastLogIndex), align: 'right' },
    ],
    members,
  );
}

/** In log entries. */
const behind = (matchIndex: number | null, lastLogIndex: number): string =>
  matchIndex === null ? '-' : String(Math.max(0, lastLogIndex - matchIndex));
