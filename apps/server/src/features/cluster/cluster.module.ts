import { Module } from '@nestjs/common';
import { MetricsModule } from '../metrics/metrics.module.js';
import { ProblemsModule } from '../problems/problems.module.js';
import { ClusterController } from './cluster.controller.js';
import { MembersController } from './members.controller.js';
import { StopController } from './stop.controller.js';

@Module({
  imports: [MetricsModule, ProblemsModule],
  controllers: [ClusterController, MembersController, StopController],
})
export class ClusterModule {}
