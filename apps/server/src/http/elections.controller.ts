import type { ServerResponse } from 'node:http';
import { Body, Controller, Get, Headers, HttpCode, Inject, Param, Post, Query, Res } from '@nestjs/common';
import {
  CampaignBody,
  ListLocksQuery,
  ProclaimBody,
  ResignBody,
  type WireLock,
  type WireQueueEntry,
} from '@latchkey/contracts';
import { WireError, wireError } from '@latchkey/node-service';
import { configBytes, configValue } from './config-key.js';
import { HttpRequests } from './http-requests.js';
import { LeaderStreams } from './leader-streams.js';
import { validated } from './validated.js';
import { WaitingAcquires } from './waiting-acquires.js';

const SPACE = 'elections';

@Controller('v1/elections')
export class ElectionsController {
  constructor(
    @Inject(HttpRequests) private readonly requests: HttpRequests,
    @Inject(WaitingAcquires) private readonly waiting: WaitingAcquires,
    @Inject(LeaderStreams) private readonly leaders: LeaderStreams,
  ) {}

  @Get()
  async list(@Query(validated(ListLocksQuery)) { prefix }: ListLocksQuery): Promise<object> {
    const { locks, ...rest } = await this.requests.ask('lockList', { space: SPACE, prefix });
    return { elections: locks.map(jsonElection), ...rest };
  }

  @Get(':name')
  async inspect(@Param('name') name: string): Promise<object> {
    return jsonElection(await this.requests.ask('lockInspect', { space: SPACE, name }));
  }

  @Get(':name/watch')
  async watch(@Param('name') name: string, @Res() response: ServerResponse): Promise<void> {
    // Refuses what any other read of the election would.
    await this.requests.ask('lockInspect', { space: SPACE, name });
    await this.leaders.open(name, response);
  }

  @Post(':name/campaign')
  @HttpCode(200)
  async campaign(
    @Param('name') name: string,
    @Body(validated(CampaignBody)) { lease, waitMs, value = null }: CampaignBody,
    @Headers('idempotency-key') idempotencyKey: string | undefined,
    @Res({ passthrough: true }) response: ServerResponse,
  ): Promise<object> {
    const fields = { space: SPACE, name, lease, waitMs, value: configBytes(value) };
    return this.waiting.acquire(fields, idempotencyKey, response).catch(rethrowWithLeader);
  }

  @Post(':name/proclaim')
  @HttpCode(200)
  async proclaim(
    @Param('name') name: string,
    @Body(validated(ProclaimBody)) { lease, value }: ProclaimBody,
    @Headers('idempotency-key') idempotencyKey: string | undefined,
  ): Promise<object> {
    const [leader] = (await this.requests.ask('lockInspect', { space: SPACE, name })).holders;
    if (leader?.lease !== lease) throw notLeader();
    const key = `${SPACE}/${name}/${lease}`;
    const compare = [{ range: { key }, target: 'createRevision', result: 'equal', operand: leader.fencingToken }];
    const success = [{ op: 'put', key, value: configBytes(value), lease }];
    const { succeeded, revision } = await this.requests.ask(
      'txn',
      { compare, success, failure: [] },
      { idempotencyKey },
    );
    if (!succeeded) throw notLeader();
    return { revision };
  }

  @Post(':name/resign')
  @HttpCode(200)
  async resign(
    @Param('name') name: string,
    @Body(validated(ResignBody)) { lease }: ResignBody,
    @Headers('idempotency-key') idempotencyKey: string | undefined,
  ): Promise<object> {
    return this.requests.ask('release', { space: SPACE, name, lease }, { idempotencyKey });
  }
}

const notLeader = (): Error => wireError('LOCK_NOT_HELD', 'this lease is not the leader');

function jsonElection({ name, holders: [leader], queue, more }: WireLock): object {
  return {
    name,
    leader: leader === undefined ? null : jsonCandidate(leader),
    candidates: queue.map(jsonCandidate),
    more,
  };
}

function jsonCandidate({ owner, mode: _mode, ...entry }: Partial<WireQueueEntry>): object {
  return { ...entry, ...(owner instanceof Uint8Array ? configValue(owner) : { value: null }) };
}

function rethrowWithLeader(error: unknown): never {
  if (!(error instanceof WireError) || error.body.code !== 'LOCK_HELD') throw error;
  throw wireError('LOCK_HELD', 'another lease is the leader', {
    leader: jsonCandidate(error.body.details['holder'] ?? {}),
  });
}
