import { Module } from '@nestjs/common';
import { RequestsModule } from '../../api/requests/requests.module.js';
import { SocketApiModule } from '../../transport/socket-io/socket-api.module.js';
import { ElectionsController } from './elections.controller.js';
import { ElectionsGateway } from './elections.gateway.js';
import { ElectionsService } from './elections.service.js';

@Module({
  imports: [RequestsModule, SocketApiModule],
  controllers: [ElectionsController],
  providers: [ElectionsGateway, ElectionsService],
})
export class ElectionsModule {}
