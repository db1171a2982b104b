import { Module } from '@nestjs/common';
import { BrowseController } from './browse.controller.js';
import { DashboardFiles } from './dashboard-files.js';
import { DashboardController } from './dashboard.controller.js';

@Module({ controllers: [BrowseController, DashboardController], providers: [DashboardFiles] })
export class DashboardModule {}
