import { Module } from '@nestjs/common';
import { RequestsModule } from '../../api/requests/requests.module.js';
import { RolloutsController } from './rollouts.controller.js';

@Module({ imports: [RequestsModule], controllers: [RolloutsController] })
export class RolloutsModule {}
