import type { ErrorBody } from './errors.js';

/** Shown in place of a secret's value. The SDK has a copy. */
export const SECRET_MASK = '********';

/** Covers the marker, key id, nonce and authentication tag. */
const SECRET_OVERHEAD_BYTES = 112;

/** The most that a secret of `plainBytes` takes when it is stored. This size counts against the limits. */
export const storedSecretBytes = (plainBytes: number): number =>
  Math.ceil((plainBytes * 4) / 3) + SECRET_OVERHEAD_BYTES;

export type EncryptionKeyUse = {
  readonly id: string;
  /** Whether the responding node has the key. */
  readonly loaded: boolean;
  /** Settings whose current value is encrypted with it. */
  readonly current: number;
  /** Past versions in the settings' history that are. */
  readonly history: number;
};

export interface SecretOperations {
  /** Decrypts stored values that the caller has read. There is one result for each, in order. */
  configReveal: {
    request: {
      readonly namespace: string;
      readonly secrets: readonly { readonly key: string; readonly value: Uint8Array }[];
    };
    result: { readonly secrets: readonly ({ readonly value: Uint8Array } | { readonly error: ErrorBody })[] };
  };
  secretKeys: {
    request: Record<never, never>;
    result: {
      readonly nodeId: string;
      readonly activeKeyId: string | null;
      readonly encryptionKeys: readonly EncryptionKeyUse[];
    };
  };
  /** Encrypts a batch of current secrets with the node's active key. Repeat it while `more` is true. */
  secretReencrypt: {
    request: Record<never, never>;
    result: {
      readonly reencrypted: number;
      readonly more: boolean;
      /** Why secrets were left as they are; at most 100 messages. */
      readonly skipped: readonly string[];
    };
  };
}
