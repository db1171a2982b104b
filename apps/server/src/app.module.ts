import { Module, type DynamicModule } from '@nestjs/common';
import type { Loggers } from '@latchkey/node-service';
import { BackupModule } from './backup/backup.module.js';
import { NodeModule } from './cluster/node.module.js';
import { DocsModule } from './docs/docs.module.js';
import { GatewayModule } from './gateway/gateway.module.js';
import { HttpModule } from './http/http.module.js';
import type { NodeSettings } from './settings/settings.js';

@Module({})
export class AppModule {
  static register(settings: NodeSettings, loggers: Loggers): DynamicModule {
    return {
      module: AppModule,
      imports: [NodeModule.forRoot({ settings, loggers }), GatewayModule, BackupModule, HttpModule, DocsModule],
    };
  }
}
