import { Module } from '@nestjs/common';
import { MetricsModule } from '../metrics/metrics.module.js';
import { ClusterController } from './cluster.controller.js';
import { ConfigNamespaceController } from './config-namespace.controller.js';
import { ConfigController } from './config.controller.js';
import { KvController } from './kv.controller.js';
import { LayersController } from './layers.controller.js';
import { LeasesController } from './leases.controller.js';
import { LocksController } from './locks.controller.js';
import { MembersController } from './members.controller.js';
import { RequestsModule } from './requests.module.js';
import { StatusController } from './status.controller.js';
import { WatchController } from './watch.controller.js';
import { ElectionsController } from './elections.controller.js';
import { LeaderStreams } from './leader-streams.js';
import { SecretsController } from './secrets/secrets.controller.js';

@Module({
  imports: [MetricsModule, RequestsModule],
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
  providers: [LeaderStreams],
})
export class HttpModule {}
