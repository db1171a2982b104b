import { Module } from '@nestjs/common';
import { RequestsModule } from '../../api/requests/requests.module.js';
import { KvController } from './kv.controller.js';
import { WatchController } from './watch.controller.js';

@Module({ imports: [RequestsModule], controllers: [KvController, WatchController] })
export class KvModule {}
