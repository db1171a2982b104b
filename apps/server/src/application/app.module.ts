import { Module, type DynamicModule } from '@nestjs/common';
import type { Loggers, Stores } from '@latchkey/node-service';
import { AuthModule } from '../features/auth/auth.module.js';
import { BackupModule } from '../backup/backup.module.js';
import { ClusterModule } from '../features/cluster/cluster.module.js';
import { ConfigModule } from '../features/config/config.module.js';
import { DashboardModule } from '../features/dashboard/dashboard.module.js';
import { DocsModule } from '../features/docs/docs.module.js';
import { ElectionsModule } from '../features/elections/elections.module.js';
import { KvModule } from '../features/kv/kv.module.js';
import { InstancesModule } from '../features/instances/instances.module.js';
import { LeasesModule } from '../features/leases/leases.module.js';
import { LocksModule } from '../features/locks/locks.module.js';
import { createPeerTransport, createStores } from '../adapters/adapters.js';
import { NodeModule } from '../node/node.module.js';
import { OriginsModule } from '../admission/origins.module.js';
import { RolloutsModule } from '../features/rollouts/rollouts.module.js';
import type { NodeSettings } from '../settings/settings.js';
import { HttpTransportModule } from '../transport/http/http-transport.module.js';
import { GatewayModule } from '../transport/sdk-wire/gateway.module.js';
import { SocketApiModule } from '../transport/socket-io/socket-api.module.js';

@Module({})
export class AppModule {
  static async register(settings: NodeSettings, loggers: Loggers, ownStores?: Stores): Promise<DynamicModule> {
    // Outside a provider, because Nest would log a plug-in's wrong setting with a stack trace.
    const stores = ownStores ?? (await createStores(settings, loggers.part('store')));
    const transport = await createPeerTransport(settings, loggers.part('peers'));
    return {
      module: AppModule,
      imports: [
        NodeModule.forRoot({ settings, loggers, stores, transport }),
        OriginsModule,
        AuthModule,
        HttpTransportModule,
        GatewayModule,
        SocketApiModule,
        KvModule,
        LeasesModule,
        InstancesModule,
        LocksModule,
        ElectionsModule,
        ConfigModule,
        RolloutsModule,
        ClusterModule,
        BackupModule,
        DocsModule,
        DashboardModule,
      ],
    };
  }
}
