import { Module } from '@nestjs/common';
import { RequestsModule } from '../../api/requests/requests.module.js';
import { InstancesController } from './instances.controller.js';

@Module({ imports: [RequestsModule], controllers: [InstancesController] })
export class InstancesModule {}
