import type { InstanceInfo } from '@latchkey/contracts';
import type { RequestPort } from '../requests/request-port.js';

/** How long the report of a new leader may wait for the lookup of its instance. */
const LOOKUP_TIMEOUT_MS = 1_000;

/** Finds the instances of an election's candidates, which its keys do not tell. */
export class CandidateInstances {
  #known = new Map<string, InstanceInfo | null>();

  constructor(
    private readonly requests: RequestPort,
    private readonly name: string,
    private readonly nowMs: () => number,
  ) {}

  /** Adds the instance to each entry. Sends at most one request, and only if a lease is new. Never rejects. */
  async named<Entry extends { readonly lease: string }>(
    entries: readonly Entry[],
  ): Promise<(Entry & { readonly instance: InstanceInfo | null })[]> {
    const before = this.#known;
    if (entries.some(({ lease }) => !before.has(leaseId(lease)))) await this.#refresh();
    return entries.map((entry) => {
      const lease = leaseId(entry.lease);
      return { ...entry, instance: this.#known.get(lease) ?? before.get(lease) ?? null };
    });
  }

  async #refresh(): Promise<void> {
    try {
      const { holders, queue } = await this.requests.call(
        { op: 'lockInspect', space: 'elections', name: this.name, consistency: 'serializable' },
        { deadlineMs: this.nowMs() + LOOKUP_TIMEOUT_MS },
      );
      this.#known = new Map([...holders, ...queue].map(({ lease, instance = null }) => [lease, instance]));
    } catch {
      // The leader is reported all the same.
    }
  }
}

/** Pads a lease id to 16 digits, because a key may leave out the leading zeros. */
const leaseId = (named: string): string => named.padStart(16, '0');
