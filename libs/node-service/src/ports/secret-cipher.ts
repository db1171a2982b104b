/** Authenticated encryption under named keys. Synchronous, so that writes keep their order. */
export interface SecretCipher {
  /** The first is the active key. `encrypt` and `fingerprint` need one. */
  readonly keyIds: readonly string[];
  /**
   * Encrypts with the active key. The result decrypts only with the same `context`. With `requestId`, equal arguments
   * give an equal result.
   */
  encrypt(plain: Uint8Array, context: Uint8Array, requestId?: string): Buffer;
  /** Null unless `encrypted` is unaltered, and was made with this key and context. */
  decrypt(keyId: string, encrypted: Uint8Array, context: Uint8Array): Buffer | null;
  /** Equal for equal data, and of no use for guessing the data without the active key. */
  fingerprint(data: Uint8Array): string;
}
