import { Controller, Get, Inject, Req } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { AccessControl, ClusterNode, WireError, type Loggers, type Principal } from '@latchkey/node-service';
import { tokenIdOf } from '@latchkey/state-machine';
import { ApiFileRoute } from '../api/routes/api-route.js';
import { Caller } from '../admission/auth.guard.js';
import { LOGGERS } from '../logging/part-logger.js';
import { OriginPolicy } from '../admission/origin-policy.js';
import { SETTINGS, type NodeSettings } from '../settings/settings.js';
import { Backups, type OpenBackup } from './backups.js';
import { sendBackup } from './send-backup.js';
import { StreamedReply } from '../api/routes/route-parameters.js';

/** The whole state as one file; see docs/reference/backups.md. */
@ApiTags('Cluster')
@Controller('v1')
export class BackupController {
  constructor(
    @Inject(Backups) private readonly backups: Backups,
    @Inject(ClusterNode) private readonly node: ClusterNode,
    @Inject(LOGGERS) private readonly loggers: Loggers,
    @Inject(OriginPolicy) private readonly origins: OriginPolicy,
    @Inject(AccessControl) private readonly access: AccessControl,
    @Inject(SETTINGS) private readonly settings: NodeSettings,
  ) {}

  @Get('backup')
  @ApiFileRoute({ id: 'downloadBackup', summary: 'Download a backup', mediaTypes: ['application/octet-stream'] })
  async backup(
    @Caller() principal: Principal,
    @Req() { raw: request }: FastifyRequest,
    @StreamedReply() { raw: response }: FastifyReply,
  ): Promise<void> {
    // It only reads, but it costs as much as a write: no page of another site shall start one.
    await this.origins.checkWrite(request);
    if (request.method === 'HEAD') {
      await this.access.authorize(principal, [{ permission: 'admin' }]);
      response.writeHead(200, { 'content-type': 'application/octet-stream', 'cache-control': 'no-store' }).end();
      return;
    }
    const backup = await this.open(principal);
    const { revision, appliedIndex } = backup.header;
    const { byteCount, brokenBy } = await sendBackup(backup, response);
    const logger = this.loggers.part('backup');
    if (brokenBy === null) logger.info('backup sent', { revision, appliedIndex, byteCount });
    else logger.warn('backup interrupted', { revision, byteCount, error: brokenBy.message });
  }

  private async open(principal: Principal): Promise<OpenBackup> {
    const note = { action: 'backup', target: this.settings.nodeId };
    if (this.node.rescue === null) return this.access.audited(principal, note, () => this.backups.open());
    const denial = await this.access.confirm(principal, [{ permission: 'admin' }]);
    if (denial !== null) throw new WireError(denial);
    const tokenId = tokenIdOf(principal.credential);
    this.loggers.part('backup').warn('a backup of a corrupt store cannot be written to the audit log', { tokenId });
    return this.backups.open();
  }
}
