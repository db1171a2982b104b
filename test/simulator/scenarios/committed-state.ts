import type { HistoryResult, WireRecord } from '@latchkey/contracts';
import type { ApplyResult, KeyRecord } from '@latchkey/state-machine';

type Version = HistoryResult['versions'][number];

/** A naive model of the key space, built from committed events and never compacted. Responses are compared with it. */
export class CommittedState {
  revision = 1;
  compactRevision = 0;
  /** The TTL of each live lease. */
  readonly leases = new Map<string, number>();
  private readonly versions = new Map<string, Version[]>();

  applied({ revisions, leaseChanges, outcomes }: ApplyResult): void {
    for (const { revision, events } of revisions) {
      this.revision = revision;
      for (const event of events) {
        if (event.type === 'put') this.add(event.record.key, { revision, record: recordOf(event.record) });
        else this.add(event.key, { revision, record: null });
      }
    }
    for (const change of leaseChanges) {
      if (change.type === 'granted' || change.type === 'retimed') this.leases.set(change.leaseId, change.ttlMs);
      if (change.type === 'ended') this.leases.delete(change.leaseId);
    }
    for (const outcome of outcomes) {
      if (outcome.type === 'compacted') this.compactRevision = Math.max(this.compactRevision, outcome.compactRevision);
    }
  }

  /** Oldest first. */
  history(key: string): readonly Version[] {
    return this.versions.get(key) ?? [];
  }

  get(key: string, at = this.revision): WireRecord | null {
    return this.history(key).findLast(({ revision }) => revision <= at)?.record ?? null;
  }

  /** In key order. */
  range(prefix: string, at = this.revision): WireRecord[] {
    const keys = [...this.versions.keys()].filter((key) => key.startsWith(prefix));
    return keys.sort().flatMap((key) => this.get(key, at) ?? []);
  }

  private add(key: string, version: Version): void {
    const versions = this.versions.get(key);
    if (versions === undefined) this.versions.set(key, [version]);
    else versions.push(version);
  }
}

function recordOf({ key, value, createRevision, modRevision, version, leaseId, updatedAtMs }: KeyRecord): WireRecord {
  return { key, value, createRevision, modRevision, version, lease: leaseId, updatedAtMs };
}
