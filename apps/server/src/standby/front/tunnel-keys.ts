import { constants, createPublicKey, diffieHellman, generateKeyPairSync, hkdfSync } from 'node:crypto';
import type { Socket } from 'node:net';
import { connect, createSecureContext, createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { TUNNEL_TIMEOUT_MS } from './limits.js';

const KEY_BYTES = 32;
const MAX_CACHED_KEYS = 64;
const TLS_OPTIONS: SecureContextOptions = {
  minVersion: 'TLSv1.3',
  // OpenSSL ties a key from a callback to SHA-256.
  ciphers: 'TLS_AES_128_GCM_SHA256',
  secureOptions: constants.SSL_OP_NO_TICKET,
  ca: [],
};

/**
 * The key pair of this process, which never leaves its memory. Two processes agree on a pre-shared key for TLS by X25519, so a handshake
 * succeeds only between the holders of the two private keys (decision 43).
 */
export class TunnelKeys {
  private readonly pair = generateKeyPairSync('x25519');
  readonly publicKey: string = this.pair.publicKey.export({ type: 'spki', format: 'der' }).toString('base64url');
  private readonly context = createSecureContext(TLS_OPTIONS);
  private readonly cache = new Map<string, Buffer>();

  /** Starts a handshake that only the process with this public key can finish. */
  connect(socket: Socket, targetKey: string): TLSSocket {
    const psk = this.sharedKey(targetKey, `${this.publicKey} to ${targetKey}`);
    return connect({
      socket,
      secureContext: this.context,
      pskCallback: () => psk && { psk, identity: this.publicKey },
      // Explicit, because NODE_TLS_REJECT_UNAUTHORIZED changes the default.
      rejectUnauthorized: true,
      // Node calls it only if the server has offered a certificate in place of the key.
      checkServerIdentity: () => new Error('the server does not have the key'),
    });
  }

  /** Returns a function that answers a handshake. The caller has then proved that the key is its own, but may be anyone. */
  acceptor(onSecure: (tunnel: TLSSocket, callerKey: string) => void): (socket: Socket) => void {
    const callers = new WeakMap<TLSSocket, string>();
    const server = createServer({
      ...TLS_OPTIONS,
      handshakeTimeout: TUNNEL_TIMEOUT_MS,
      pskCallback: (tunnel, callerKey) => {
        // With several identities, it would be unclear which of them was proved.
        if ((callers.get(tunnel) ?? callerKey) !== callerKey) return null;
        callers.set(tunnel, callerKey);
        return this.sharedKey(callerKey, `${callerKey} to ${this.publicKey}`);
      },
    });
    server.on('tlsClientError', (_error, tunnel) => tunnel.destroy());
    server.on('secureConnection', (tunnel) => {
      tunnel.on('error', () => tunnel.destroy());
      onSecure(tunnel, callers.get(tunnel) ?? '');
    });
    return (socket) => {
      socket.allowHalfOpen = false;
      server.emit('connection', socket);
    };
  }

  /** Null if `otherKey` is not a key. */
  private sharedKey(otherKey: string, direction: string): Buffer | null {
    const known = this.cache.get(direction);
    if (known !== undefined) return known;
    try {
      const publicKey = createPublicKey({ key: Buffer.from(otherKey, 'base64url'), type: 'spki', format: 'der' });
      const secret = diffieHellman({ privateKey: this.pair.privateKey, publicKey });
      const key = Buffer.from(hkdfSync('sha256', secret, 'latchkey tunnel', direction, KEY_BYTES));
      if (this.cache.size >= MAX_CACHED_KEYS) this.cache.clear();
      this.cache.set(direction, key);
      return key;
    } catch {
      return null;
    }
  }
}
