import type { Command, CommandOf } from '../commands.js';
import type { RolloutStartCommand } from '../rollouts/command-types.js';
import type { ReaderReport } from '../rollouts/reader-view.js';
import type { Rollout, RolloutPlan } from '../rollouts/rollout.js';
import { bytes, grant, lease } from './commands.js';
import { TestMachine } from './test-machine.js';

export const APP = 'config/app/';

export const reading = (number: number, report: Partial<ReaderReport> | null = {}, readerId = 0): Command => ({
  type: 'readerReport',
  leaseId: lease(number),
  readerId,
  report: report && {
    prefixes: [APP],
    path: 'limits',
    isLayered: false,
    revision: 1,
    rejectedRevision: 0,
    reason: '',
    ...report,
  },
});

export const joining = (number: number, labels: RolloutPlan['labels'] = [], name = `app-${number}`): Command[] => [
  grant(number),
  {
    type: 'instanceRegister',
    leaseId: lease(number),
    instance: { name, host: 'host', pid: number, version: '1', labels },
  },
  reading(number),
];

/** @param stages such as `1` and `50%` */
export const starting = (
  values: Readonly<Record<string, string | null>>,
  stages: readonly (number | string)[] = [],
  { labels = [], ...more }: Partial<RolloutStartCommand> & Partial<Pick<RolloutPlan, 'labels'>> = {},
): RolloutStartCommand => ({
  type: 'rolloutStart',
  prefix: APP,
  writes: Object.entries(values).map(([name, value]) => ({
    name,
    value: value === null ? null : bytes(value),
    expectedModRevision: null,
  })),
  author: 'deploy',
  comment: 'why',
  lock: null,
  basis: null,
  requestHash: '',
  plan: {
    stages: stages.map((stage) => ({ size: Number.parseInt(`${stage}`, 10), isPercentage: typeof stage === 'string' })),
    bakeMs: 1_000,
    timeoutMs: 5_000,
    labels,
  },
  ...more,
});

/** A machine with instances that read `limits`, and builders of commands for the newest roll-out. */
export class Fleet extends TestMachine {
  join(count: number): this {
    for (let number = 1; number <= count; number += 1) this.run(...joining(number));
    return this;
  }

  get rollout(): Rollout | undefined {
    return [...this.state.rollouts.all.values()].at(-1);
  }

  inState(wanted: string): number[] {
    const participants = [...(this.state.rollouts.running.get(APP)?.participants ?? [])];
    const leaseIds = participants.filter(([, { state }]) => state === wanted).map(([leaseId]) => leaseId);
    return leaseIds.map((leaseId) => Number.parseInt(leaseId, 16)).sort((left, right) => left - right);
  }

  reporting(number: number, verdict: CommandOf<'rolloutReport'>['verdict'], reason = ''): Command {
    return { type: 'rolloutReport', leaseId: lease(number), id: this.rollout?.id ?? 1, verdict, reason };
  }

  advancing(more: Partial<CommandOf<'rolloutAdvance'>> = {}): Command {
    const { id = 1, step = 0 } = this.rollout ?? {};
    return {
      type: 'rolloutAdvance',
      id,
      step,
      leaderTerm: this.term,
      silentLeaseId: null,
      restartsBake: false,
      ...more,
    };
  }

  ending(promotes: boolean): Command {
    return { type: 'rolloutEnd', prefix: APP, id: this.rollout?.id ?? 1, promotes, comment: '' };
  }

  expiring(number: number): Command {
    return { type: 'leaseExpire', leaseId: lease(number), lessorTerm: this.term };
  }

  /** Every awaited instance agrees, and the leader ends the phase. */
  pass(phases = 1): void {
    for (let count = 0; count < phases; count += 1) {
      const accepted = this.inState('asked').map((number) => this.reporting(number, 'accepted'));
      const applied = this.inState('applying').map((number) => this.reporting(number, 'applied'));
      this.run(...accepted, ...applied, this.advancing());
    }
  }
}
