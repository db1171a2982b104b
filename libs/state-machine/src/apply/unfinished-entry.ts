import type { Steps } from '@latchkey/scheduler/steps';
import { dataBytes } from '../cluster/quota.js';
import type { ConfigSchemasReader } from '../config/config-schemas.js';
import type { QueueReader } from '../locks/queue-reader.js';
import type { KeySpace } from '../mvcc/key-space.js';
import type { ApplyResult } from '../state-machine-api.js';
import type { ReplicatedState } from './apply-context.js';

const freezableSections = (state: ReplicatedState): readonly { freeze(): void; thaw(): void }[] => [
  state.leases,
  state.instances,
  state.rollouts,
  state.lockHistory,
  state.configHistory,
  state.syncRecords,
  state.auth,
];

/**
 * An entry that is applied in steps. Until its last step readers get the state before it, as if it were still waiting
 * to be applied. The sections that are not listed here hide the entry behind their own `reader`.
 */
export class UnfinishedEntry {
  readonly keySpace: KeySpace;
  readonly queues: QueueReader;
  readonly configSchemas: ConfigSchemasReader;
  readonly dataBytes: number;
  readonly stateHash: string;

  /** @param steps a generator that has not started yet */
  constructor(
    private readonly state: ReplicatedState,
    private readonly steps: Steps<ApplyResult>,
  ) {
    this.keySpace = state.keySpace.freeze();
    this.queues = state.queues.freeze(state.keySpace.revision);
    this.configSchemas = state.configSchemas.copy();
    this.dataBytes = dataBytes(state);
    this.stateHash = state.hash.digest();
    for (const section of freezableSections(state)) section.freeze();
  }

  /** Runs the next step. Returns null if more steps remain. */
  step(): ApplyResult | null {
    const step = this.steps.next();
    if (step.done !== true) return null;
    for (const section of [this.state.keySpace, this.state.queues, ...freezableSections(this.state)]) section.thaw();
    return step.value;
  }
}
