import type { RolloutPlan } from '@latchkey/contracts';

import type { Random } from '../world/random.js';

/** `base` is a layer below `app`. */
export const NAMESPACES = ['base', 'app'] as const;
export const ZONES = ['east', 'west'] as const;
/** Roll-outs change these, and ordinary writes sometimes do. */
export const CONTESTED_KEYS = ['limits/a', 'limits/b', 'limits/c', 'flags/a'];

/** The tokens of plans begin with this. */
export const PLAN_TOKEN = 'plan-';

const POISONS = ['reject', 'failApply', 'unhealthy', 'stall', 'crash', 'quit'] as const;
const STAGES: readonly RolloutPlan['stages'][] = [[], [1], [1], ['100%'], [1, '50%'], [2, '100%'], [1, '25%', '100%']];

/** The failure that a candidate value causes in an instance. A promoted value is harmless. */
export type Poison = (typeof POISONS)[number];

/**
 * A roll-out as its operator asked for it. Invariants compare the cluster with this, not with the cluster's own record.
 */
export type Proposal = {
  /** The value of every key that it sets, and its comment. No other write has this value. */
  readonly token: string;
  readonly namespace: string;
  /** By key. Null deletes. */
  readonly writes: ReadonlyMap<string, string | null>;
  readonly plan: RolloutPlan & { readonly timeoutMs: number };
  readonly poison: Poison | null;
  /** The poison affects only this zone. Null: all instances. */
  readonly victimZone: string | null;
  /** The operator has asked for its promotion. */
  isForced: boolean;
  /** The operator lost its grants while it ran. */
  isDisowned: boolean;
};

export function drawProposal(random: Random, namespace: string, token: string): Proposal {
  const keys = random.shuffled(CONTESTED_KEYS).slice(0, random.integer(1, 3));
  const stages = random.pick(STAGES);
  const labels = random.chance(0.25) ? { labels: { zone: random.pick(ZONES) } } : {};
  const staging = stages.length === 0 ? {} : { bakeMs: random.pick([0, 300, 1_500]), ...labels };
  return {
    token,
    namespace,
    writes: new Map(keys.map((key) => [key, random.chance(0.15) ? null : token])),
    plan: { stages, timeoutMs: random.pick([2_000, 3_000]), ...staging },
    poison: random.chance(0.4) ? random.pick(POISONS) : null,
    victimZone: random.chance(0.3) ? random.pick(ZONES) : null,
    isForced: false,
    isDisowned: false,
  };
}

export const writesOf = ({ writes }: Proposal): ({ key: string } & ({ value: string } | { delete: true }))[] =>
  Array.from(writes, ([key, value]) => (value === null ? { key, delete: true } : { key, value }));

export const isSeenByAll = ({ namespace, writes, victimZone }: Proposal): boolean =>
  namespace === 'app' && victimZone === null && ![...writes.values()].includes(null);

/**
 * Whether the roll-out must abort, because every participating instance sees the poison before the promotion. A stall
 * does not count: a new leader may wait long enough for it to end.
 */
export function isDoomed(proposal: Proposal): boolean {
  const { plan, poison, isForced } = proposal;
  if (!isSeenByAll(proposal) || poison === null || poison === 'stall') return false;
  return poison === 'reject' || (plan.stages.length > 0 && !isForced);
}
