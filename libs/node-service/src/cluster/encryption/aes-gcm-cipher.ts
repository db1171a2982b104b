import { createCipheriv, createDecipheriv, createHmac, hkdfSync, type KeyObject } from 'node:crypto';
import type { RandomSource } from '../../ports/random.js';
import type { SecretCipher } from '../../ports/secret-cipher.js';

const ALGORITHM = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const FINGERPRINT_KEY_BYTES = 32;

/** AES-256-GCM with a random or derived nonce. The output is the nonce, the ciphertext and the tag. */
export class AesGcmCipher implements SecretCipher {
  readonly keyIds: readonly string[];

  constructor(
    private readonly keys: ReadonlyMap<string, KeyObject>,
    private readonly random: Pick<RandomSource, 'bytes'>,
  ) {
    this.keyIds = [...keys.keys()];
  }

  encrypt(plain: Uint8Array, context: Uint8Array, requestId?: string): Buffer {
    const nonce = requestId === undefined ? this.random.bytes(NONCE_BYTES) : this.nonceOf(plain, context, requestId);
    const cipher = createCipheriv(ALGORITHM, this.activeKey(), nonce).setAAD(context);
    return Buffer.concat([nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
  }

  decrypt(keyId: string, encrypted: Uint8Array, context: Uint8Array): Buffer | null {
    const key = this.keys.get(keyId);
    if (key === undefined || encrypted.length < NONCE_BYTES + TAG_BYTES) return null;
    const decipher = createDecipheriv(ALGORITHM, key, encrypted.subarray(0, NONCE_BYTES), { authTagLength: TAG_BYTES });
    decipher.setAAD(context).setAuthTag(encrypted.subarray(-TAG_BYTES));
    try {
      return Buffer.concat([decipher.update(encrypted.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]);
    } catch {
      return null;
    }
  }

  fingerprint(data: Uint8Array): string {
    const key = hkdfSync('sha256', this.activeKey(), '', 'latchkey request fingerprint', FINGERPRINT_KEY_BYTES);
    return createHmac('sha256', Buffer.from(key)).update(data).digest('hex');
  }

  /** A keyed hash of all inputs, so a nonce repeats only with the same message. */
  private nonceOf(plain: Uint8Array, context: Uint8Array, requestId: string): Buffer {
    const key = hkdfSync('sha256', this.activeKey(), '', 'latchkey request nonce', FINGERPRINT_KEY_BYTES);
    const hash = createHmac('sha256', Buffer.from(key)).update(JSON.stringify([requestId, context.length]));
    return hash.update(context).update(plain).digest().subarray(0, NONCE_BYTES);
  }

  private activeKey(): KeyObject {
    const [key] = this.keys.values();
    if (key === undefined) throw new Error('the cipher has no key');
    return key;
  }
}
