export { LatchkeyModule } from './latchkey.module.js';
export type { LatchkeyModuleAsyncOptions, LatchkeyModuleOptions, LatchkeyOptionsFactory } from './module-options.js';
export { LATCHKEY_OPTIONS } from './module-options.js';
export { enableGracefulShutdown } from './application/graceful-shutdown.js';
export { LatchkeyHealthIndicator } from './health/latchkey.health.js';
export { LatchkeyExceptionFilter } from './http/latchkey-exception.filter.js';
export { LatchkeyTestingModule, type LatchkeyTestingOptions } from './testing/latchkey-testing.module.js';

export { CurrentLock, currentLock, type FencedLock, type HeldLock } from './locks/current-lock.js';
export { Locked, type LockedOptions } from './locks/locked.decorator.js';
export { LeaderOnly, type LeaderOnlyOptions } from './leader/leader-only.decorator.js';
export type { LeaderContext } from './leader/campaign.js';
export { CronOnce, type CronOnceCallOptions, type CronOnceOptions } from './cron/cron-once.decorator.js';
export type { CronContext } from '../cron/cron-definition.js';
export { Partitioned, type PartitionedOptions } from './partitions/partitioned.decorator.js';
export type { PartitionContext } from '../partitions/partition-context.js';

export type { LiveConfigOptions } from './config/config-source.js';
export { LiveConfig, getLiveConfigToken } from './config/live-config.decorator.js';
export { ApplyConfig, ConfigHealth } from './config/config-hooks.decorator.js';
export { OnConfigChange } from './config/on-config-change.decorator.js';
export { latchkeyConfigLoader } from './config/config-loader.js';
