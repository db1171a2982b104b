import { Module } from '@nestjs/common';
import { ClusterNode, VERSION } from '@latchkey/node-service';
import type { Clock } from '@latchkey/replica';
import { CLOCK } from '../injection-tokens.js';
import { SETTINGS, type NodeSettings } from '../settings/settings.js';
import { BackupController } from './backup.controller.js';
import { Backups } from './backups.js';
import { openRescueView } from './rescue-view.js';

@Module({
  controllers: [BackupController],
  providers: [
    {
      provide: Backups,
      inject: [ClusterNode, CLOCK, SETTINGS],
      useFactory: (node: ClusterNode, clock: Clock, { clusterId, nodeId }: NodeSettings) =>
        new Backups({
          clusterId,
          nodeId,
          programVersion: VERSION,
          replica: node.replica,
          openCheckpoint: () => node.openCheckpoint(),
          openRescue: () => node.rescue && openRescueView(node),
          wallTimeMs: () => clock.wallTimeMs(),
        }),
    },
  ],
})
export class BackupModule {}
