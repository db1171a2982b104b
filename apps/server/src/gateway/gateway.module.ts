import { Module } from '@nestjs/common';
import { ClientGateway } from './client.gateway.js';

@Module({ providers: [ClientGateway], exports: [ClientGateway] })
export class GatewayModule {}
