import { Module } from '@nestjs/common';
import { UploadLimit } from '../uploads/upload-limit.js';
import { ConnectionLimit } from './connection-limit.js';

@Module({ providers: [ConnectionLimit, UploadLimit], exports: [ConnectionLimit, UploadLimit] })
export class ConnectionLimitModule {}
