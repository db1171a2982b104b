import type { ApplyResult } from '@latchkey/state-machine';
import { textOf } from '../clients/text-bytes.js';
import type { LedgerEntry, RolloutFact, RolloutLedger } from '../fleet/rollout-ledger.js';
import type { CommittedState } from '../scenarios/committed-state.js';
import { canonical } from '../scenarios/scenario-run.js';
import type { Report } from './invariant.js';

/** The value that a `LiveConfig` exposes. */
export type ShownValue = {
  readonly name: string;
  readonly namespaces: readonly string[];
  readonly path: string;
  readonly value: object;
  readonly revision: number;
  readonly rolloutIds: readonly number[];
};

const valueOf = (stored: Uint8Array): string => JSON.parse(textOf(stored));

/**
 * A promotion is all or nothing: one revision writes the whole candidate, nothing else stores any of it, and it
 * replaces no later write. An instance shows the settings of one revision, with whole candidates that were running at
 * that revision.
 */
export class AtomicPromotion {
  constructor(
    private readonly report: Report,
    private readonly ledger: RolloutLedger,
    private readonly state: CommittedState,
  ) {}

  committed({ entries }: RolloutFact, { revisions }: ApplyResult): void {
    for (const entry of entries) if (entry.rollout.phase === 'promoted') this.checkPromotion(entry);
    for (const { revision, events } of revisions) {
      for (const event of events) {
        if (event.type !== 'put' || !event.record.key.startsWith('config/')) continue;
        const token = valueOf(event.record.value);
        if (this.ledger.proposals.has(token) && this.ledger.withToken(token)?.rollout.revision !== revision)
          this.report(`revision ${revision} stores ${token} in ${event.record.key}, and is not its promotion`);
      }
    }
  }

  shown(shown: ShownValue): void {
    const { name, value, revision, rolloutIds } = shown;
    const entries = rolloutIds.flatMap((id) => this.ledger.withId(id) ?? []);
    for (const { rollout, endRevision, proposal } of entries)
      if (revision < rollout.startRevision || revision > (endRevision ?? Infinity))
        this.report(`${name} lays ${proposal.token} over revision ${revision}, at which it was not running`);
    const [actual, expected] = [canonical(value), canonical(this.viewOf(shown, entries))];
    if (actual !== expected) this.report(`${name} shows ${actual} at revision ${revision}, not ${expected}`);
  }

  /** The stored settings of a revision, with these candidates laid over them. */
  viewOf(
    { namespaces, path, revision }: Pick<ShownValue, 'namespaces' | 'path' | 'revision'>,
    candidates: readonly LedgerEntry[] = [],
  ): object {
    const layers = namespaces.flatMap((namespace) => {
      const prefix = `config/${namespace}/`;
      const stored = this.state.range(prefix, revision);
      const layer = new Map<string, string | null>(
        stored.map(({ key, value }) => [key.slice(prefix.length), valueOf(value)]),
      );
      for (const { proposal } of candidates)
        if (proposal.namespace === namespace) for (const [key, value] of proposal.writes) layer.set(key, value);
      return [...layer].filter(([key, value]) => value !== null && key.startsWith(`${path}/`));
    });
    return Object.fromEntries(layers.map(([key, value]) => [key.slice(path.length + 1), value]));
  }

  private checkPromotion({ proposal: { token, namespace, writes }, rollout }: LedgerEntry): void {
    const revision = rollout.revision ?? 0;
    for (const [name, wanted] of writes) {
      const key = `config/${namespace}/${name}`;
      const record = this.state.get(key, revision);
      const value = record === null ? null : valueOf(record.value);
      if (value !== wanted) this.report(`${key} is ${value} after the promotion of ${token} at revision ${revision}`);
      const lost = this.state
        .history(key)
        .find((each) => each.revision > rollout.startRevision && each.revision < revision);
      if (lost !== undefined) this.report(`the promotion of ${token} replaces revision ${lost.revision} of ${key}`);
    }
  }
}
