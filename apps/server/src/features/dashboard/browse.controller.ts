import { Controller, Get, Inject } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type {
  ActivityResult,
  BrowsePage,
  QueueDetail,
  QueueSummary,
  SessionSummary,
  SettingSummary,
  SettingTreeEntry,
  SyncedKey,
} from '@latchkey/contracts';
import type { NodeService, PageRequest, Principal } from '@latchkey/node-service';
import { Caller } from '../../admission/auth.guard.js';
import { ApiRoute } from '../../api/routes/api-route.js';
import { NODE_SERVICE } from '../../injection-tokens.js';
import { QueryFields } from '../../api/routes/route-parameters.js';
import {
  BrowseLocksQuery,
  BrowseQuery,
  BrowseQueueQuery,
  BrowseSettingQuery,
  BrowseSettingsQuery,
  BrowseSyncedQuery,
} from './browse.dto.js';

const pageRequest = ({ search = '', offset = '0', limit = '50' }: BrowseQuery): PageRequest => ({
  search,
  offset: Number(offset),
  limit: Number(limit),
});

/** The listings that the dashboard polls. */
@ApiTags('Browse')
@Controller('v1/browse')
export class BrowseController {
  constructor(@Inject(NODE_SERVICE) private readonly service: NodeService) {}

  @Get('locks')
  @ApiRoute({
    id: 'browseLocks',
    summary: 'List locks with their first holder and waiter, longest queue first',
    response: 'BrowseLocksResponse',
  })
  locks(@QueryFields() query: BrowseLocksQuery, @Caller() principal: Principal): Promise<BrowsePage<QueueSummary>> {
    return this.service.browse.queues(
      'locks',
      { ...pageRequest(query), isGrouped: query.grouped === 'true', hasProblemsFirst: query.problemsFirst === 'true' },
      principal,
    );
  }

  @Get('elections')
  @ApiRoute({
    id: 'browseElections',
    summary: 'List elections with their leader and next candidate',
    response: 'BrowseElectionsResponse',
  })
  elections(@QueryFields() query: BrowseQuery, @Caller() principal: Principal): Promise<BrowsePage<QueueSummary>> {
    return this.service.browse.queues('elections', pageRequest(query), principal);
  }

  @Get('queue')
  @ApiRoute({
    id: 'browseQueue',
    summary: 'Show the holders, waiters and history of a lock or election',
    response: 'BrowseQueueResponse',
  })
  queue(@QueryFields() { space, name }: BrowseQueueQuery, @Caller() principal: Principal): Promise<QueueDetail> {
    return this.service.browse.queue(space, name, principal);
  }

  @Get('settings')
  @ApiRoute({
    id: 'browseSettings',
    summary: 'List namespaces or the children of a folder, or search settings by path',
    response: 'BrowseSettingsResponse',
  })
  settings(
    @QueryFields() query: BrowseSettingsQuery,
    @Caller() principal: Principal,
  ): Promise<BrowsePage<SettingTreeEntry>> {
    return this.service.browse.settingTree(query.folder ?? '', pageRequest(query), principal);
  }

  @Get('setting')
  @ApiRoute({
    id: 'browseSetting',
    summary: 'Summarize the latest version of a setting',
    response: 'BrowseSettingResponse',
  })
  async setting(
    @QueryFields() { path }: BrowseSettingQuery,
    @Caller() principal: Principal,
  ): Promise<{ setting: SettingSummary | null }> {
    return { setting: await this.service.browse.setting(path, principal) };
  }

  @Get('synced')
  @ApiRoute({
    id: 'browseSynced',
    summary: 'List the keys of a namespace that come from a file: up to 1,000 hand edits, then up to 10,000 others',
    response: 'BrowseSyncedResponse',
  })
  synced(@QueryFields() query: BrowseSyncedQuery, @Caller() principal: Principal): Promise<BrowsePage<SyncedKey>> {
    return this.service.browse.synced(query.namespace, query.prefix ?? '', principal);
  }

  @Get('changes')
  @ApiRoute({
    id: 'browseChanges',
    summary: 'List the latest change of each setting, newest first',
    response: 'BrowseChangesResponse',
  })
  changes(@QueryFields() query: BrowseQuery, @Caller() principal: Principal): Promise<BrowsePage<SettingSummary>> {
    return this.service.browse.changes(pageRequest(query), principal);
  }

  @Get('sessions')
  @ApiRoute({ id: 'browseSessions', summary: 'List leases with their first keys', response: 'BrowseSessionsResponse' })
  sessions(@QueryFields() query: BrowseQuery, @Caller() principal: Principal): Promise<BrowsePage<SessionSummary>> {
    return this.service.browse.sessions(pageRequest(query), principal);
  }

  @Get('activity')
  @ApiRoute({
    id: 'getActivity',
    summary: 'Read throughput and latency of the last five minutes',
    response: 'GetActivityResponse',
  })
  activity(@Caller() principal: Principal): Promise<ActivityResult> {
    return this.service.browse.activity(principal);
  }
}
