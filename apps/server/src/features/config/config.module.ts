import { Module } from '@nestjs/common';
import { RequestsModule } from '../../api/requests/requests.module.js';
import { SocketApiModule } from '../../transport/socket-io/socket-api.module.js';
import { ConfigNamespaceController } from './config-namespace.controller.js';
import { ConfigWatchController } from './config-watch.controller.js';
import { ConfigController } from './config.controller.js';
import { ConfigGateway } from './config.gateway.js';
import { ConfigService } from './config.service.js';
import { LayersController } from './layers.controller.js';
import { SecretsController } from './secrets.controller.js';
import { SettingWatches } from './setting-watches.js';

@Module({
  imports: [RequestsModule, SocketApiModule],
  controllers: [
    ConfigWatchController,
    ConfigNamespaceController,
    ConfigController,
    LayersController,
    SecretsController,
  ],
  providers: [ConfigGateway, ConfigService, SettingWatches],
})
export class ConfigModule {}
