import { CONFIG_PREFIX, isSecretValue, key as toKey, type StateReader } from '@latchkey/state-machine';
import { currentKeys } from '../kv/pages.js';
import type { KnownProcess, Standbys } from '../standby/standbys.js';
import { wireError } from '../wire/wire-error.js';
import { whyKeyIsMissing } from './key-agreement.js';

type CanOpen = (key: string, stored: Uint8Array) => boolean;

/** A process that had lost its session before this one started has ended, and its key may be lost with it. */
const mayRun = ({ state, heartbeat, wasSeenRunning }: KnownProcess): boolean =>
  state !== 'stopping' && (heartbeat !== null || wasSeenRunning === true);

/**
 * Keeps a process that has taken over with the wrong key from writing a secret, after which no process could read them
 * all. The state cannot tell a wrong key from the successor of a lost one. The user says that by setting an unreadable
 * secret again.
 */
export class WrongKeyGuard {
  private found = { revision: -1, opensNone: false };

  constructor(
    private readonly standbys: Pick<Standbys, 'processes'>,
    private readonly reader: StateReader,
  ) {}

  /** Call before the setting `key` is encrypted. @throws WireError */
  check(key: string, canOpen: CanOpen): void {
    const running = this.standbys.processes().filter((process) => process.isSelf || mayRun(process));
    const self = running.find(({ isSelf }) => isSelf);
    if (self === undefined) return;
    for (const needed of self.data?.keys ?? []) {
      const lack = whyKeyIsMissing(self.build.keys, needed);
      const holders = running.filter(({ build }) => whyKeyIsMissing(build.keys, needed) === null);
      // One that has both keys will read every secret.
      if (holders.some(({ build }) => whyKeyIsMissing(build.keys, self.build.keys?.[0]) === null)) continue;
      const [holder] = holders;
      if (holder === undefined && (this.wasUnreadable(key, canOpen) || !this.opensNone(canOpen))) continue;
      const remedy =
        holder === undefined
          ? 'Restart it with that key. If the key is lost, first set one of the unreadable secrets again'
          : `${holder.name} has that key; try again when it has taken over. If it has ended and the key is lost, restart the other processes and wait 30 s`;
      throw wireError(
        'SECRET_UNAVAILABLE',
        `cannot write a secret: the active process ${self.name} ${lack}, which secret settings need. ${remedy}`,
        { reason: 'unknownKey', keyId: needed.id },
      );
    }
  }

  /** The history counts, because a user may delete a secret before setting it again. */
  private wasUnreadable(key: string, canOpen: CanOpen): boolean {
    const { reader } = this;
    return [reader.get(toKey(key)) ?? { value: null }, ...reader.configHistory.versions(toKey(key))].some(
      ({ value }) => value !== null && isSecretValue(value) && !canOpen(key, value),
    );
  }

  /** Whether there are current secrets, and all are unreadable. */
  private opensNone(canOpen: CanOpen): boolean {
    const { reader } = this;
    if (this.found.revision === reader.revision) return this.found.opensNone;
    let opensNone = false;
    for (const key of currentKeys(reader, CONFIG_PREFIX)) {
      const value = reader.get(key)?.value;
      if (value === undefined || !isSecretValue(value)) continue;
      opensNone = !canOpen(key, value);
      if (!opensNone) break;
    }
    this.found = { revision: reader.revision, opensNone };
    return opensNone;
  }
}
