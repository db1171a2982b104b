import { timingSafeEqual } from 'node:crypto';
import { Controller, Inject, Injectable, Post, Req, type CanActivate, type ExecutionContext } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { FastifyRequest } from 'fastify';
import { AccessControl, SafeStop, wireError, type NodeService } from '@latchkey/node-service';
import { ADMIN_ONLY } from '@latchkey/state-machine';
import { STOP_KEY_HEADER, stopKeyOf } from '@latchkey/tls';
import { OwnGuard } from '../../admission/auth.guard.js';
import { ClientAdmission } from '../../admission/client-admission.js';
import { forwarderOf } from '../../admission/forwarded-clients.js';
import { ApiRoute } from '../../api/routes/api-route.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { NODE_SERVICE } from '../../injection-tokens.js';
import { SETTINGS, type NodeSettings } from '../../settings/settings.js';
import { JsonBody } from '../../api/routes/route-parameters.js';
import { EMPTY_IF_ABSENT, SafeToStopBody } from './cluster.dto.js';

/** Admits the node's own stop key, or an administrator: a positive verdict makes the other nodes wait. */
@Injectable()
class StopGuard implements CanActivate {
  constructor(
    @Inject(SETTINGS) private readonly settings: NodeSettings,
    @Inject(ClientAdmission) private readonly admission: ClientAdmission,
    @Inject(AccessControl) private readonly access: AccessControl,
  ) {}

  async canActivate(context: ExecutionContext): Promise<boolean> {
    const { raw } = context.switchToHttp().getRequest<FastifyRequest>();
    if (this.isStopKey(String(raw.headers[STOP_KEY_HEADER]))) return true;
    await this.access.authorize((await this.admission.admit(raw)).principal, ADMIN_ONLY);
    return true;
  }

  private isStopKey(text: string): boolean {
    const { peerSecret } = this.settings;
    const [given, expected] = [Buffer.from(text), Buffer.from(stopKeyOf(peerSecret))];
    return peerSecret !== '' && given.length === expected.length && timingSafeEqual(given, expected);
  }
}

@ApiTags('Cluster')
@Controller('v1')
export class StopController {
  constructor(
    @Inject(SETTINGS) private readonly settings: NodeSettings,
    @Inject(SafeStop) private readonly safeStop: SafeStop,
    @Inject(NODE_SERVICE) private readonly service: NodeService,
  ) {}

  @Post('safe-to-stop')
  @OwnGuard(StopGuard)
  @ApiRoute({
    id: 'askSafeToStop',
    summary: 'Ask whether this node may stop',
    description: 'After `safe: true`, the other nodes do not count on this one for a minute.',
    response: 'SafeToStopResponse',
    errors: ['NOT_FOUND'],
  })
  async ask(
    @JsonBody(EMPTY_IF_ABSENT) { id, process: name, shutdown }: SafeToStopBody,
    @Req() { raw }: FastifyRequest,
  ): Promise<Json<'SafeToStopResponse'>> {
    const { nodeId } = this.settings;
    if (id !== undefined && id !== nodeId)
      throw wireError('NOT_FOUND', `this node is ${nodeId}, not ${id}`, { nodeId });
    const { processStop } = this.service;
    const takeTurns = shutdown !== true;
    if (processStop !== null)
      return { nodeId, ...(await processStop.ask({ name, forwarder: forwarderOf(raw.socket), takeTurns })) };
    if (name !== undefined)
      throw wireError('INVALID_ARGUMENT', 'process: this node runs without LATCHKEY_STANDBY', { field: 'process' });
    return { nodeId, ...(await this.safeStop.ask(takeTurns)) };
  }
}
