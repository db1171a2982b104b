import { Controller, Get } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { ResultOf } from '@latchkey/contracts';
import { ApiRoute } from '../../api/routes/api-route.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { Requests } from '../../api/routes/parameters.js';
import { QueryFields } from '../../api/routes/route-parameters.js';
import { InstancesQuery } from './instances.dto.js';

@ApiTags('Leases')
@Controller('v1/instances')
export class InstancesController {
  @Get()
  @ApiRoute({
    id: 'listInstances',
    summary: 'List the connected SDK clients',
    response: 'ListInstancesResponse',
    errors: ['UPGRADE_REQUIRED'],
  })
  list(
    @Requests() requests: ApiRequests,
    @QueryFields() { after, limit }: InstancesQuery,
  ): Promise<ResultOf<'instanceList'>> {
    return requests.execute('instanceList', { after, limit: limit === undefined ? undefined : Number(limit) });
  }
}
