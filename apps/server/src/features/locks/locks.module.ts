import { Module } from '@nestjs/common';
import { RequestsModule } from '../../api/requests/requests.module.js';
import { LocksController } from './locks.controller.js';
import { LocksGateway } from './locks.gateway.js';

@Module({ imports: [RequestsModule], controllers: [LocksController], providers: [LocksGateway] })
export class LocksModule {}
