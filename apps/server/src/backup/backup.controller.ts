import type { IncomingMessage, ServerResponse } from 'node:http';
import { Controller, Get, Inject, Req, Res } from '@nestjs/common';
import type { Loggers } from '@latchkey/node-service';
import { LOGGERS } from '../logging/part-logger.js';
import { OriginPolicy } from '../origins/origin-policy.js';
import { Backups } from './backups.js';
import { sendBackup } from './send-backup.js';

/** The whole state as one file; see docs/backup.md. */
@Controller('v1')
export class BackupController {
  constructor(
    @Inject(Backups) private readonly backups: Backups,
    @Inject(LOGGERS) private readonly loggers: Loggers,
    @Inject(OriginPolicy) private readonly origins: OriginPolicy,
  ) {}

  @Get('backup')
  async backup(@Req() request: IncomingMessage, @Res() response: ServerResponse): Promise<void> {
    // It only reads, but it costs as much as a write: no page of another site shall start one.
    this.origins.checkWrite(request);
    if (request.method === 'HEAD') {
      response.writeHead(200, { 'content-type': 'application/octet-stream', 'cache-control': 'no-store' }).end();
      return;
    }
    const backup = await this.backups.open();
    const { revision, appliedIndex } = backup.header;
    const { byteCount, brokenBy } = await sendBackup(backup, response);
    const logger = this.loggers.part('backup');
    if (brokenBy === null) logger.info('backup sent', { revision, appliedIndex, byteCount });
    else logger.warn('backup interrupted', { revision, byteCount, error: brokenBy.message });
  }
}
