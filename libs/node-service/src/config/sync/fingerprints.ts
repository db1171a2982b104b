import { createHmac, createSecretKey, type KeyObject } from 'node:crypto';
import { isSecretValue } from '@latchkey/state-machine';
import type { SecretSealer } from '../../cluster/encryption/secret-sealer.js';
import { textOf } from '../settings/json-values.js';

const TAG_BYTES = 3;
const HASH_BYTES = 6;

/** Recognises a base that has been erased. A hash without a key would let a reader of a backup guess it, so there is none then. */
export class Fingerprints {
  readonly #key: KeyObject | null;
  /** Tells the fingerprints of another encryption key from those of another value. */
  readonly #tag: string;

  constructor(sealer: SecretSealer, namespace: string) {
    this.#key =
      sealer.keyIds.length === 0 ? null : createSecretKey(sealer.fingerprint(`bases of ${namespace}`), 'utf8');
    this.#tag = this.#hash('', TAG_BYTES);
  }

  of(key: string, value: Uint8Array): string {
    if (this.#key === null || isSecretValue(value)) return '';
    // Without its base, the type of a value in an env file is unknown.
    return this.#tag + this.#hash(`${key.length}:${key}${textOf(value)}`, HASH_BYTES);
  }

  /** Whether it was made with this node's key, or both are absent. */
  isCurrent(fingerprint: string): boolean {
    return fingerprint.slice(0, TAG_BYTES) === this.#tag;
  }

  /** Null if this node cannot tell. */
  matches(fingerprint: string, key: string, value: Uint8Array): boolean | null {
    if (fingerprint === '' || !this.isCurrent(fingerprint) || isSecretValue(value)) return null;
    return this.of(key, value) === fingerprint;
  }

  #hash(text: string, length: number): string {
    return this.#key === null ? '' : createHmac('sha256', this.#key).update(text).digest('binary').slice(0, length);
  }
}
