import type { Clock } from '@latchkey/replica';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import { CONFIG_PREFIX, isSecretValue, type StateReader } from '@latchkey/state-machine';
import { currentKeys } from '../../kv/pages.js';
import { WireError } from '../../wire/wire-error.js';
import { keyIdOf, type SecretSealer } from './secret-sealer.js';

/** A scan is followed by a pause of this many times its duration. */
const PAUSE_FACTOR = 100;
const WORK = { key: 0.5, secret: 4, secretByte: 1 / 256 };
const MAX_NAMED_KEYS = 5;

/** The ids of the keys with which current secrets can, and cannot, be decrypted. */
export type KeyIds = { readonly working: ReadonlySet<string>; readonly failing: ReadonlySet<string> };

/** Finds the current secrets that this node cannot decrypt, by trying: a key may have the right id and other bytes. */
export class UnreadableSecrets {
  private found: string[] = [];
  private scanned: KeyIds | null = null;
  private scannedRevision = -1;
  private nextScanMs = 0;

  constructor(
    private readonly reader: StateReader,
    private readonly sealer: SecretSealer,
    private readonly clock: Pick<Clock, 'nowMs' | 'defer'>,
  ) {}

  /** The result of the last scan. Starts another if the data has changed; a small one ends before this returns. */
  problems(): string[] {
    if (this.reader.revision !== this.scannedRevision && this.clock.nowMs() >= this.nextScanMs) {
      const [scheduler, scan] = [schedulerOf(this.clock), this.scan()];
      this.nextScanMs = Infinity;
      if (scheduler.step(scan).done !== true) void scheduler.share(scan, 'background');
    }
    return this.found;
  }

  /** The ids of the keys that decrypt a current secret. As recent as `problems`. */
  keysInUse(): ReadonlySet<string> {
    return this.keyIds()?.working ?? new Set();
  }

  /** Null until the first scan has ended. As recent as `problems`. */
  keyIds(): KeyIds | null {
    this.problems();
    return this.scanned;
  }

  private *scan(): Steps {
    const { reader, sealer, clock } = this;
    const startMs = clock.nowMs();
    this.scannedRevision = reader.revision;
    const keyIds = new Set<string>();
    const working = new Set<string>();
    for (const key of currentKeys(reader, CONFIG_PREFIX)) {
      const value = reader.get(key)?.value;
      const isSecret = value !== undefined && isSecretValue(value);
      if (isSecret) (sealer.open(key, value) instanceof WireError ? keyIds : working).add(keyIdOf(value) ?? '?');
      yield isSecret ? WORK.secret + value.length * WORK.secretByte : WORK.key;
    }
    this.scanned = { working, failing: keyIds };
    this.found = [...keyIds].slice(0, MAX_NAMED_KEYS).map((id) => this.describe(id));
    this.nextScanMs = clock.nowMs() + (clock.nowMs() - startMs) * PAUSE_FACTOR;
  }

  private describe(keyId: string): string {
    const cause = this.sealer.keyIds.includes(keyId)
      ? `this node's encryption key "${keyId}" is not the one that wrote them, or they were altered`
      : `this node lacks the encryption key "${keyId}"`;
    return `some secret settings cannot be decrypted: ${cause}`;
  }
}
