import { Module } from '@nestjs/common';
import { ClusterNode } from '@latchkey/node-service';
import type { Clock } from '@latchkey/replica';
import { CLOCK } from '../cluster/tokens.js';
import { MetricsModule } from '../metrics/metrics.module.js';
import { SETTINGS, type NodeSettings } from '../settings/settings.js';
import { ClusterController } from './cluster.controller.js';
import { ConfigNamespaceController } from './config-namespace.controller.js';
import { ConfigController } from './config.controller.js';
import { HttpRequests } from './http-requests.js';
import { KvController } from './kv.controller.js';
import { LayersController } from './layers.controller.js';
import { LeasesController } from './leases.controller.js';
import { LocksController } from './locks.controller.js';
import { MembersController } from './members.controller.js';
import { OpenStreams } from './open-streams.js';
import { StatusController } from './status.controller.js';
import { UnreadAnswers } from './unread-answers.js';
import { WatchController } from './watch.controller.js';
import { ElectionsController } from './elections.controller.js';
import { WaitingAcquires } from './waiting-acquires.js';
import { LeaderStreams } from './leader-streams.js';
import { SecretsController } from './secrets/secrets.controller.js';

@Module({
  imports: [MetricsModule],
  // The watch routes stand before `config/:namespace/:key`, which would take `watch` for a key.
  controllers: [
    StatusController,
    ClusterController,
    MembersController,
    KvController,
    WatchController,
    ConfigNamespaceController,
    ConfigController,
    LayersController,
    SecretsController,
    LeasesController,
    LocksController,
    ElectionsController,
  ],
  providers: [
    HttpRequests,
    LeaderStreams,
    WaitingAcquires,
    { provide: UnreadAnswers, useFactory: () => new UnreadAnswers() },
    {
      provide: OpenStreams,
      inject: [ClusterNode, CLOCK, SETTINGS],
      useFactory: (node: ClusterNode, clock: Clock, settings: NodeSettings) =>
        new OpenStreams({ node, clock, maxStreams: settings.maxEventStreams }),
    },
  ],
})
export class HttpModule {}
