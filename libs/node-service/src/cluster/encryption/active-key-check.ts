import type { NodeId } from '@latchkey/raft';
import { CONFIG_PREFIX, type StateReader } from '@latchkey/state-machine';
import { currentKeys } from '../../kv/pages.js';
import type { PeerVersions } from '../upgrade/peer-versions.js';
import { WireError, wireError } from '../../wire/wire-error.js';
import { whyKeyIsMissing } from './key-agreement.js';
import { keyIdOf, type SecretSealer } from './secret-sealer.js';

export type ActiveKeyParts = {
  readonly reader: StateReader;
  readonly peers: Pick<PeerVersions, 'own' | 'of'>;
  readonly connectedPeers: () => readonly NodeId[];
};

/** Keeps a node with the wrong key from storing secrets that the right key cannot read. */
export class ActiveKeyCheck {
  /** The active key has decrypted a stored secret. */
  private isProved = false;
  /** The ids of the keys whose secrets this node could not decrypt, at a revision. */
  private failing = { revision: -1, ids: new Set<string | null>() };

  constructor(private readonly parts: ActiveKeyParts) {}

  /** @throws WireError SECRET_UNAVAILABLE */
  assertRight(sealer: SecretSealer): void {
    const keyId = sealer.activeKeyId();
    if (!this.isProved && this.failing.revision !== this.parts.reader.revision) this.tryStoredSecrets(sealer, keyId);
    const problem = this.isProved ? null : this.problemOf(keyId);
    if (problem === null) return;
    const message = `cannot write a secret through node ${sealer.nodeId}: ${problem}`;
    throw wireError('SECRET_UNAVAILABLE', message, { reason: 'unknownKey', keyId });
  }

  private tryStoredSecrets(sealer: SecretSealer, activeId: string): void {
    const { reader } = this.parts;
    this.failing = { revision: reader.revision, ids: new Set() };
    for (const key of currentKeys(reader, CONFIG_PREFIX)) {
      const value = reader.get(key)?.value;
      const id = value === undefined ? null : keyIdOf(value);
      if (value === undefined || id === null) continue;
      if (sealer.open(key, value) instanceof WireError) this.failing.ids.add(id);
      else if (id === activeId) return void (this.isProved = true);
    }
  }

  private problemOf(keyId: string): string | null {
    const { peers, connectedPeers } = this.parts;
    if (this.failing.ids.has(keyId))
      return `its encryption key "${keyId}" is not the one that wrote the stored secrets. Restart it with that key or, if that is lost, with a new key under another id`;
    const causes = connectedPeers().flatMap((peer) => {
      const keys = peers.of(peer)?.keys;
      return keys === undefined ? [] : [{ peer, cause: whyKeyIsMissing(keys, peers.own.keys?.[0]) }];
    });
    const lacking = causes.filter(({ cause }) => cause !== null);
    // One wrong node must not stop the others.
    const isMajority = this.failing.ids.size === 0 && causes.length + 1 > 2 * lacking.length;
    if (lacking[0] === undefined || isMajority) return null;
    return `${lacking[0].peer} ${lacking[0].cause}, and could not read it. Give every node the same keys`;
  }
}
