import { Module } from '@nestjs/common';
import { ConnectionLimitModule } from '../../connections/limits/connection-limit.module.js';
import { ClientGateway } from './client.gateway.js';

@Module({ imports: [ConnectionLimitModule], providers: [ClientGateway], exports: [ClientGateway] })
export class GatewayModule {}
