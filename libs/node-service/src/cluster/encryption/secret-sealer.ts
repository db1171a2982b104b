import { createHash } from 'node:crypto';
import { SECRET_PLACEHOLDER } from '@latchkey/config/jobs';
import { SECRET_MASK } from '@latchkey/contracts';
import { CONFIG_PREFIX, isSecretValue, SECRET_MARKER, type KeyRecord } from '@latchkey/state-machine';
import type { SecretCipher } from '../../ports/secret-cipher.js';
import type { KnownProcess, Standbys } from '../../ports/standbys.js';
import { textOfBytes } from '../../wire/key-text.js';
import { wireError, type WireError } from '../../wire/wire-error.js';
import { whyKeyIsMissing } from './key-agreement.js';

const MAX_KEY_ID_CHARACTERS = 32;

/** What lists and exports show in place of a secret. */
export const MASKS: ReadonlySet<unknown> = new Set([SECRET_MASK, SECRET_PLACEHOLDER]);
export const MASKS_JSON: readonly Buffer[] = Array.from(MASKS, (mask) => Buffer.from(JSON.stringify(mask)));
export const isMaskJson = (value: Uint8Array): boolean => MASKS_JSON.some((mask) => mask.equals(value));

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
const headerOf = (keyId: string): string => `${SECRET_MARKER}${keyId}:`;
/** Authenticated with the value, so that a copy under another name does not decrypt. */
const contextOf = (keyId: string, key: string): Buffer => Buffer.from(headerOf(keyId) + key, 'latin1');

/** A process that had lost its session before this one started has ended, and its key may be lost with it. */
const mayRun = ({ state, heartbeat, wasSeenRunning }: KnownProcess): boolean =>
  state !== 'stopping' && (heartbeat !== null || wasSeenRunning === true);

/** `<namespace>/<name>`, for messages. */
export const settingPath = (key: string): string => textOfBytes(key.slice(CONFIG_PREFIX.length));

/** Null for a value that is not a stored secret. */
export function keyIdOf(value: Uint8Array): string | null {
  if (!isSecretValue(value)) return null;
  const rest = value.subarray(SECRET_MARKER.length, SECRET_MARKER.length + MAX_KEY_ID_CHARACTERS + 1);
  return /^[\w.-]+(?=:)/.exec(textOf(rest))?.[0] ?? null;
}

/**
 * Converts between a secret's JSON text and its stored form, `<marker><key id>:<base64url>`.
 * `key` is always the setting's whole key, as the state machine holds it.
 */
export class SecretSealer {
  constructor(
    private readonly cipher: SecretCipher,
    readonly nodeId: string,
    /** The processes that must be able to open what this one seals. */
    readonly standbys?: Standbys,
    private readonly keyCheck?: { assertRight(sealer: SecretSealer): void },
  ) {}

  get keyIds(): readonly string[] {
    return this.cipher.keyIds;
  }

  /** @throws WireError if the node has no key */
  activeKeyId(): string {
    const [keyId] = this.keyIds;
    if (keyId === undefined) throw this.noKey();
    return keyId;
  }

  /** @throws WireError if the node has no key or the wrong one, or a client writes back the mask that it read */
  seal(key: string, plain: Uint8Array, requestId?: string): Uint8Array {
    if (isMaskJson(plain))
      throw wireError(
        'INVALID_ARGUMENT',
        `${settingPath(key)}: ${String(JSON.parse(textOf(plain)))} is the mask of a secret, not its value`,
        { field: 'value' },
      );
    this.refuseToSplitKeys();
    this.keyCheck?.assertRight(this);
    return this.encrypt(key, plain, requestId);
  }

  /** Encrypts a plain version for a reader. Every read gives the same bytes, so that a diff finds no change in it. */
  sealPast({ key, value, modRevision }: KeyRecord): Uint8Array {
    return this.encrypt(key, value, `revision ${modRevision}`);
  }

  /** Decrypts a secret. It returns an error instead of throwing, because most callers go on with other secrets. */
  open(key: string, stored: Uint8Array): Uint8Array | WireError {
    const keyId = keyIdOf(stored);
    const failure = (reason: string, cause: string): WireError =>
      wireError('SECRET_UNAVAILABLE', `cannot decrypt ${settingPath(key)}: ${cause}`, { reason, keyId });
    if (keyId === null) return failure('notAuthentic', 'the value is not an encrypted secret');
    if (!this.keyIds.includes(keyId))
      return failure(
        this.keyIds.length === 0 ? 'noKey' : 'unknownKey',
        `node ${this.nodeId} does not have the encryption key "${keyId}"; add it to LATCHKEY_ENCRYPTION_KEYS or its file`,
      );
    const encrypted = Buffer.from(textOf(stored.subarray(headerOf(keyId).length)), 'base64url');
    return (
      this.cipher.decrypt(keyId, encrypted, contextOf(keyId, key)) ??
      failure(
        'notAuthentic',
        `the value was altered or copied from another setting, or node ${this.nodeId} has a different key named "${keyId}"`,
      )
    );
  }

  /** Identifies a request in the log. Keyed wherever secrets can be written: a plain hash would let a reader test guesses. */
  fingerprint(...parts: readonly (string | Uint8Array)[]): string {
    const hash = createHash('sha256');
    for (const part of parts) hash.update(`${part.length}:`).update(part);
    return this.keyIds.length === 0 ? hash.digest('hex') : this.cipher.fingerprint(hash.digest());
  }

  private encrypt(key: string, plain: Uint8Array, requestId?: string): Uint8Array {
    const keyId = this.activeKeyId();
    return Buffer.from(
      headerOf(keyId) + this.cipher.encrypt(plain, contextOf(keyId, key), requestId).toString('base64url'),
    );
  }

  /** After such a write, each of the two processes would lack a key, and the right one would never take over again. */
  private refuseToSplitKeys(): void {
    const processes = this.standbys?.processes() ?? [];
    const self = processes.find(({ isSelf }) => isSelf);
    if (self === undefined) return;
    for (const needed of self.data?.keys ?? []) {
      const lack = whyKeyIsMissing(self.build.keys, needed);
      if (lack === null) continue;
      const holder = processes
        .filter(mayRun)
        .find(
          ({ build }) =>
            whyKeyIsMissing(build.keys, needed) === null && whyKeyIsMissing(build.keys, self.build.keys?.[0]) !== null,
        );
      if (holder === undefined) continue;
      throw wireError(
        'SECRET_UNAVAILABLE',
        `cannot write a secret: the active process ${self.name} ${lack}, which secret settings need. ${holder.name} has that key; try again when it has taken over. If it has ended and the key is lost, restart the other processes and wait 30 s`,
        { reason: 'unknownKey', keyId: needed.id },
      );
    }
  }

  private noKey(): WireError {
    return wireError(
      'SECRET_UNAVAILABLE',
      `node ${this.nodeId} has no encryption key; create one with "latchkey secrets keygen" and set LATCHKEY_ENCRYPTION_KEYS_FILE on every node`,
      { reason: 'noKey' },
    );
  }
}
