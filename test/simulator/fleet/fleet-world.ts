import type { LatchkeyErrorCode } from '@latchkey/sdk-core';
import type { ClientWorld, SdkClient, SdkClientOptions } from '../clients/sdk-client.js';
import type { AtomicPromotion } from '../invariants/atomic-promotion.js';
import type { CanaryReturn } from '../invariants/canary-return.js';
import type { CandidateExposure } from '../invariants/candidate-exposure.js';
import type { HarmlessPlans } from '../invariants/harmless-plans.js';
import type { Identities } from './identities.js';
import type { RolloutLedger } from './rollout-ledger.js';

/** Errors that any request may fail with during faults. */
export const OUTAGES: readonly LatchkeyErrorCode[] = ['UNAVAILABLE', 'OVERLOADED', 'OUTCOME_UNKNOWN', 'SESSION_LOST'];

export type NewClient = (name: string, number: number, options?: Partial<SdkClientOptions>) => SdkClient;

/** What the instances and operators of a run share. */
export type FleetWorld = ClientWorld & {
  readonly identities: Identities;
  readonly ledger: RolloutLedger;
  readonly exposure: CandidateExposure;
  readonly promotion: AtomicPromotion;
  readonly canaryReturn: CanaryReturn;
  readonly plans: HarmlessPlans;
};
