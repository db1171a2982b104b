import { Controller, Get, Inject, Query } from '@nestjs/common';
import { BrowseQuery, BrowseQueueQuery, BrowseSettingQuery, BrowseSettingsQuery } from '@latchkey/contracts';
import type { NodeService, PageRequest } from '@latchkey/node-service';
import { NODE_SERVICE } from '../cluster/tokens.js';
import { validated } from '../http/validated.js';

const pageRequest = ({ search = '', offset = '0', limit = '50' }: BrowseQuery): PageRequest => ({
  search,
  offset: Number(offset),
  limit: Number(limit),
});

/** The listings that the dashboard polls. */
@Controller('v1/browse')
export class BrowseController {
  constructor(@Inject(NODE_SERVICE) private readonly service: NodeService) {}

  @Get('locks')
  locks(@Query(validated(BrowseQuery)) query: BrowseQuery): Promise<object> {
    return this.service.browse.queues('locks', pageRequest(query));
  }

  @Get('elections')
  elections(@Query(validated(BrowseQuery)) query: BrowseQuery): Promise<object> {
    return this.service.browse.queues('elections', pageRequest(query));
  }

  @Get('queue')
  queue(@Query(validated(BrowseQueueQuery)) { space, name }: BrowseQueueQuery): Promise<object> {
    return this.service.browse.queue(space, name);
  }

  @Get('settings')
  settings(@Query(validated(BrowseSettingsQuery)) query: BrowseSettingsQuery): Promise<object> {
    return this.service.browse.settingTree(query.folder ?? '', pageRequest(query));
  }

  @Get('setting')
  async setting(@Query(validated(BrowseSettingQuery)) { path }: BrowseSettingQuery): Promise<object> {
    return { setting: await this.service.browse.setting(path) };
  }

  @Get('changes')
  changes(@Query(validated(BrowseQuery)) query: BrowseQuery): Promise<object> {
    return this.service.browse.changes(pageRequest(query));
  }

  @Get('sessions')
  sessions(@Query(validated(BrowseQuery)) query: BrowseQuery): Promise<object> {
    return this.service.browse.sessions(pageRequest(query));
  }

  @Get('activity')
  activity(): Promise<object> {
    return this.service.browse.activity();
  }
}
