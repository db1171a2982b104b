import type { ReaderStatus, ResultOf, RolloutPlan, RolloutStatus, RolloutSummary } from '@latchkey/contracts';
import type { Difference } from './config.schemas.js';

export type RolloutSchemas = {
  RolloutPlan: RolloutPlan;
  RolloutSummary: RolloutSummary;
  RolloutStatus: RolloutStatus & {
    /** Only on request. An ended roll-out keeps the values of its first 20 keys, up to 8 KiB. */
    readonly candidate?: {
      readonly changes: readonly Difference[];
      /** These change too, but their values exceed the size limit. */
      readonly omittedKeys: readonly string[];
    };
  };
  /** One live setting of one instance. */
  ReaderStatus: ReaderStatus;
  GetNamespaceStatusResponse: Omit<ResultOf<'configStatus'>, 'expired'>;
  StartRolloutResponse: ResultOf<'rolloutStart'>;
  ListRolloutsResponse: ResultOf<'rolloutList'>;
};
