import { Module } from '@nestjs/common';
import { MetricsModule } from '../metrics/metrics.module.js';
import { ProblemSource } from './problem-source.js';
import { ProblemsController } from './problems.controller.js';

@Module({
  imports: [MetricsModule],
  controllers: [ProblemsController],
  providers: [ProblemSource],
  exports: [ProblemSource],
})
export class ProblemsModule {}
