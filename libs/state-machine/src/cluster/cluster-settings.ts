import { BASE_CLUSTER_VERSION, CURRENT_BEHAVIOUR, isBehaviour, type Behaviour } from '../migrations/behaviour-flags.js';
import { ByteWriter } from '../codec/byte-sink.js';
import { checkRows } from '../rows/corrupt-state-rows.js';
import { decodeWhole } from '../rows/section-rows.js';
import { SECTIONS, type StateRow } from '../rows/state-rows.js';

const HISTORY_OFFSET = 9;
const ROW_BYTES = 17;

/**
 * The replicated settings. They have no row at the base version, so that Latchkey 0.1 can still read the checkpoint.
 */
export class ClusterSettings {
  #version: Behaviour = BASE_CLUSTER_VERSION;
  #quotaBytes = 0;
  #history = 0;
  #isChanged = false;

  get version(): Behaviour {
    return this.#version;
  }

  /** 0: unlimited. */
  get quotaBytes(): number {
    return this.#quotaBytes;
  }

  get historyId(): string | null {
    return this.#history === 0 ? null : this.#history.toString(16);
  }

  /**
   * The behaviour that applies to an entry. A node that has not yet applied a version raise still proposes under the
   * old number; its entries must obey the new rules all the same.
   */
  behaviourFor(proposed: Behaviour): Behaviour {
    return this.#version > BASE_CLUSTER_VERSION && this.#version > proposed ? this.#version : proposed;
  }

  /** The time of the first update becomes the history id, so a cluster that replaces this one gets a different id. */
  update(version: Behaviour, quotaBytes: number, proposedAtMs: number): void {
    this.#history ||= Math.max(1, Math.floor(proposedAtMs));
    if (version > this.#version) this.#version = version;
    this.#quotaBytes = quotaBytes;
    this.#isChanged = true;
  }

  /** The row, if it changed since the last call. */
  takeChanges(): readonly StateRow[] {
    if (!this.#isChanged) return [];
    this.#isChanged = false;
    const writer = new ByteWriter(ROW_BYTES);
    writer.byte(this.#version);
    writer.uint64(this.#quotaBytes);
    writer.uint64(this.#history);
    return [{ key: Uint8Array.of(SECTIONS.cluster), value: writer.finish() }];
  }

  /** @throws CorruptStateRows or MalformedCommandBatch */
  restore({ key, value }: StateRow): void {
    checkRows(key.length === 1, 'the key of the cluster row is too long');
    decodeWhole(value, (source) => {
      const version = source.byte();
      checkRows(isBehaviour(version) && version > BASE_CLUSTER_VERSION, unsupportedVersion(version));
      this.#version = version;
      this.#quotaBytes = source.uint64();
      this.#history = source.uint64();
    });
  }
}

/**
 * The cluster row for a restored cluster, whose first leader then assigns a new history id. Other rows are unchanged.
 */
export function withoutHistoryId({ key, value }: StateRow): StateRow {
  if (key[0] !== SECTIONS.cluster) return { key, value };
  return { key, value: Uint8Array.from(value).fill(0, HISTORY_OFFSET, ROW_BYTES) };
}

export const unsupportedVersion = (version: number): string =>
  `cluster version ${version} is not supported by this build (up to ${CURRENT_BEHAVIOUR}); upgrade Latchkey`;
