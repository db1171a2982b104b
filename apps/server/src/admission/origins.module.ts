import { Global, Module } from '@nestjs/common';
import { OriginPolicy } from './origin-policy.js';

@Global()
@Module({ providers: [OriginPolicy], exports: [OriginPolicy] })
export class OriginsModule {}
