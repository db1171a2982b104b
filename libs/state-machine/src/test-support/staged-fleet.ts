import type { Command } from '../commands.js';
import { key } from '../ids.js';
import type { CheckStartCommand } from '../rollouts/command-types.js';
import type { Findings } from '../rollouts/rollout.js';
import type { ApplyResult } from '../state-machine-api.js';
import { lease, text } from './commands.js';
import { APP, Fleet, joining, reading, starting } from './fleet.js';
import { issue, role } from './secured-machine.js';

export const CHANGE = { 'limits/max': '5', 'limits/min': '1' };
export const READ = { permission: 'read', resource: 'config', name: '*' } as const;
const WRITE = { permission: 'write', resource: 'config', name: '*' } as const;

type Options = Parameters<typeof starting>[2] & Partial<Pick<CheckStartCommand, 'isPlan' | 'isStrict' | 'ifRunning'>>;

export const checking = (
  options: Options,
  stages: readonly (number | string)[] = [],
  values: Parameters<typeof starting>[0] = CHANGE,
): Command => ({
  isPlan: false,
  isStrict: false,
  ifRunning: false,
  ...starting(values, stages, options),
  type: 'checkStart',
});

/** An instance whose reader has not yet accepted the stored settings. */
export const stillStarting = (...instance: Parameters<typeof joining>): Command[] => [
  ...joining(...instance).slice(0, -1),
  reading(instance[0], { revision: 0 }),
];

/** A fleet that can have identities, and shows where its newest roll-out stands. */
export class StagedFleet extends Fleet {
  /** Turns authentication on. The identities `a` and `b` may read, and `deploy` may also write. */
  secure(): this {
    for (const name of ['a', 'b']) this.run(role('create', name, [READ]), issue(name));
    this.run(role('create', 'deploy', [READ, WRITE]), issue('deploy'), issue('admin', { reason: 'enable' }));
    return this;
  }

  as(token: string, ...commands: Command[]): ApplyResult {
    return this.apply({ type: 'none', credential: `t:${token}` }, commands);
  }

  override run(...commands: Command[]): ApplyResult {
    return this.state.auth.isEnabled ? this.as('admin', ...commands) : super.run(...commands);
  }

  /** Starts a roll-out, and takes it to its first bake. */
  bake(stages: readonly (number | string)[], options: Options = {}): this {
    this.do(starting(CHANGE, stages, options));
    this.pass(2);
    return this;
  }

  /** The verdict of an SDK from 0.4 on. */
  answering(
    number: number,
    verdict: Parameters<Fleet['reporting']>[1],
    readerIds = [0],
    found: Partial<Findings> = {},
  ): Command {
    const findings = { unused: [], defaulted: [], masked: [], isCut: false, ...found };
    return {
      type: 'rolloutAnswer',
      leaseId: lease(number),
      id: this.rollout?.id ?? 1,
      verdict,
      reason: '',
      readerIds,
      findings,
    };
  }

  /** The instances that are given the candidate. */
  get canaries(): number[] {
    return [...this.inState('applying'), ...this.inState('canary')].sort((left, right) => left - right);
  }

  /** The cause of the abort, or else the phase. */
  get status(): string | undefined {
    return this.rollout?.abort?.cause ?? this.rollout?.phase;
  }

  /** The stored values of the keys of `CHANGE`. */
  get stored(): string {
    return Object.keys(CHANGE)
      .flatMap((name) => this.state.get(key(APP + name)) ?? [])
      .map(({ value }) => text(value))
      .join();
  }
}

export const auditOf = ({ state }: StagedFleet): string[] =>
  [...state.auth.audit.entries()]
    .filter(({ action }) => /^(rollout|config)\./.test(action))
    .sort((one, other) => one.id - other.id)
    .map(({ identity, action, target, detail }) => `${identity} ${action} ${target} ${detail}`);
