import { Module } from '@nestjs/common';
import { RequestsModule } from '../../api/requests/requests.module.js';
import { LeasesController } from './leases.controller.js';
import { LeasesGateway } from './leases.gateway.js';

@Module({ imports: [RequestsModule], controllers: [LeasesController], providers: [LeasesGateway] })
export class LeasesModule {}
