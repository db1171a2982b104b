import { Controller, Get, Header, Inject } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { ProblemList } from '@latchkey/contracts';
import type { Principal } from '@latchkey/node-service';
import { Caller } from '../../admission/auth.guard.js';
import { ApiRoute } from '../../api/routes/api-route.js';
import { ProblemSource } from './problem-source.js';

@ApiTags('Cluster')
@Controller('v1/problems')
export class ProblemsController {
  constructor(@Inject(ProblemSource) private readonly source: ProblemSource) {}

  @Get()
  @Header('cache-control', 'no-store')
  @ApiRoute({
    id: 'listProblems',
    summary: 'List the locks, elections, settings, jobs and partition groups that keep an application from working',
    response: 'ListProblemsResponse',
  })
  list(@Caller() principal: Principal): Promise<ProblemList> {
    return this.source.list(principal);
  }
}
