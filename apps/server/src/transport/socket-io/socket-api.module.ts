import { Module } from '@nestjs/common';
import { RequestsModule } from '../../api/requests/requests.module.js';
import { ConnectionLimitModule } from '../../connections/limits/connection-limit.module.js';
import { ConnectionGateway } from './connection.gateway.js';
import { EngineGate } from './engine-gate.js';
import { SocketAdmission } from './socket-admission.js';
import { SocketErrorFilter } from './socket-error.filter.js';
import { SocketWatches } from './session/socket-watches.js';

/** The connections of the JSON API for stock Socket.IO clients; each feature has its own gateway. The SDK's binary wire is in `GatewayModule`. */
@Module({
  imports: [RequestsModule, ConnectionLimitModule],
  providers: [ConnectionGateway, EngineGate, SocketAdmission, SocketErrorFilter, SocketWatches],
  exports: [ConnectionGateway, SocketErrorFilter, SocketWatches],
})
export class SocketApiModule {}
