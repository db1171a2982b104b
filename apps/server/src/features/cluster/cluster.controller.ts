import { Controller, Get, Header, Inject } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { FastifyReply } from 'fastify';
import { ClusterHealth, ClusterNode, NodeStatus, wireError, type Principal } from '@latchkey/node-service';
import { Caller, Public } from '../../admission/auth.guard.js';
import { ApiFileRoute, ApiRoute } from '../../api/routes/api-route.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { Metrics } from '../metrics/metrics.js';
import { ProblemSource } from '../problems/problem-source.js';
import { SETTINGS, type NodeSettings } from '../../settings/settings.js';
import { StreamedReply } from '../../api/routes/route-parameters.js';

/** Below the second that a platform's health check allows. */
const LOGIN_PATIENCE_MS = 500;

/** The health and status of this node and of its cluster. */
@ApiTags('Cluster')
@Controller()
export class ClusterController {
  constructor(
    @Inject(NodeStatus) private readonly nodeStatus: NodeStatus,
    @Inject(ClusterNode) private readonly node: ClusterNode,
    @Inject(Metrics) private readonly nodeMetrics: Metrics,
    @Inject(ProblemSource) private readonly problems: ProblemSource,
    @Inject(ClusterHealth) private readonly clusterHealth: ClusterHealth,
    @Inject(SETTINGS) private readonly settings: NodeSettings,
  ) {}

  @Get('healthz')
  @Public()
  @ApiRoute({ id: 'getHealth', summary: 'Check that the process runs', response: 'GetHealthResponse' })
  health(): Json<'GetHealthResponse'> {
    return { status: 'ok' };
  }

  @Get('readyz')
  @Public()
  @ApiRoute({
    id: 'getReadiness',
    summary: 'Check that the node has a leader and has caught up',
    response: 'GetReadinessResponse',
  })
  ready(): Json<'GetReadinessResponse'> {
    if (!this.node.isReady) throw wireError('UNAVAILABLE', this.nodeStatus.whyNotReady());
    const { clusterVersion, supportedClusterVersion, laggingMembers } = this.nodeStatus.status();
    if (laggingMembers.length === 0) return { status: 'ready' };
    // Still ready: an orchestrator must go on to the next node of a rolling upgrade.
    return { status: 'ready', versionSkew: { clusterVersion, supportedClusterVersion, laggingMembers } };
  }

  @Get('metrics')
  @ApiFileRoute({ id: 'getMetrics', summary: 'Read the Prometheus metrics', mediaTypes: ['text/plain'] })
  async metrics(@Caller() principal: Principal, @StreamedReply() { raw: response }: FastifyReply): Promise<void> {
    // These come first, because a rule compares the node's clock with the start of the scrape.
    // The next scrape shows the result.
    await this.settings.standbys?.checkLogins(0);
    const { contentType, text } = await this.nodeMetrics.scrape();
    const problems = await this.problems.scrape(principal);
    response.writeHead(200, { 'content-type': contentType }).end(Buffer.concat([Buffer.from(text), ...problems]));
  }

  @Get('v1/status')
  @Header('cache-control', 'no-store')
  @ApiRoute({ id: 'getStatus', summary: 'Read the status of this node', response: 'Status' })
  async status(): Promise<ReturnType<NodeStatus['status']>> {
    await this.settings.standbys?.checkLogins(LOGIN_PATIENCE_MS);
    return this.nodeStatus.status();
  }

  @Get('v1/cluster')
  @Header('cache-control', 'no-store')
  @ApiRoute({ id: 'getClusterHealth', summary: 'Probe every member', response: 'GetClusterHealthResponse' })
  async cluster(): ReturnType<ClusterHealth['survey']> {
    const health = await this.clusterHealth.survey();
    const { transport, peerTls } = this.settings;
    if (transport !== 'socketio' || peerTls?.mode === 'optional') return health;
    return { ...health, peerScheme: peerTls === null ? 'http' : 'https' };
  }
}
