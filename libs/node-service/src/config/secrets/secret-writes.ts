import { MAX_CHANGE_BYTES, MAX_CHANGE_KEYS } from '@latchkey/contracts';
import type { Scheduler, Steps } from '@latchkey/scheduler';
import {
  CONFIG_PREFIX,
  isChangeCommand,
  isSecretValue,
  overwrittenSecret,
  prefixRange,
  settingValuesOf,
  type Command,
  type CommandOrigin,
  type ChangeCommand,
  type KeyRecord,
  type StateReader,
} from '@latchkey/state-machine';
import { WireError, wireError } from '../../wire/wire-error.js';
import { settingPath, type SecretSealer } from '../../cluster/encryption/secret-sealer.js';
import { textOfBytes } from '../../wire/key-text.js';
import { refuseHiddenSecrets } from './hidden-secrets.js';
import { refuseCopiedMasks } from './copied-masks.js';
import { keepSecrets, refuseTouched } from './keep-secrets.js';
import { withSecretPuts } from './secret-puts.js';
import { pendingSecret, type PendingWrite } from '../settings/config-command.js';

/** Stands between every write of a setting and the log. */
export class SecretWrites {
  constructor(
    private readonly sealer: SecretSealer,
    private readonly reader: StateReader,
    private readonly scheduler: Scheduler,
  ) {}

  /**
   * Returns each command with its secrets encrypted, or the reason why it must stay out of the log. Synchronous unless
   * the turn's budget is spent.
   */
  prepare(
    commands: readonly Command[],
    origin: CommandOrigin,
  ): readonly (Command | WireError)[] | Promise<readonly (Command | WireError)[]> {
    return this.scheduler.share(this.prepareAll(commands, origin));
  }

  private *prepareAll(commands: readonly Command[], origin: CommandOrigin): Steps<readonly (Command | WireError)[]> {
    const prepared: (Command | WireError)[] = [];
    for (const command of commands) prepared.push(yield* this.prepareOne(command, origin));
    return prepared;
  }

  private *prepareOne(command: Command, origin: CommandOrigin): Steps<Command | WireError> {
    try {
      yield* this.checkCiphertexts(command);
      const kept = yield* this.withSecretsKept(command, origin);
      if (kept !== command) checkSize(kept);
      const sealed = isChangeCommand(kept) ? yield* this.sealed(kept, origin) : kept;
      yield* refuseCopiedMasks(this.reader, settingValuesOf(sealed));
      yield* refuseHiddenSecrets({ reader: this.reader, sealer: this.sealer }, sealed);
      const secret = overwrittenSecret(this.reader, sealed);
      return secret === null ? sealed : overwriteError(sealed, secret);
    } catch (error) {
      if (error instanceof WireError) return error;
      throw error;
    }
  }

  /**
   * Encrypts a new key that is named like a secret, and takes the fields of secrets out of objects.
   * @throws WireError if a plain write gives a value for a secret
   */
  private *withSecretsKept(command: Command, origin: CommandOrigin): Steps<Command> {
    const parts = { reader: this.reader, sealer: this.sealer };
    if (command.type === 'put' || command.type === 'delete' || command.type === 'transaction') {
      const requestId = origin.type === 'idempotencyKey' ? `${origin.credential}\n${origin.idempotencyKey}` : undefined;
      return yield* withSecretPuts(parts, command, requestId);
    }
    if (!isChangeCommand(command)) return command;
    const { prefix } = command;
    const given = command.writes.map(
      ({ name, value, plainSecret, replacesSecret, expectedModRevision }: PendingWrite) => ({
        key: textOfBytes((prefix + name).slice(CONFIG_PREFIX.length)),
        value: plainSecret ?? value,
        ifRevision: expectedModRevision,
        secret: plainSecret !== undefined || (replacesSecret === true ? false : undefined),
      }),
    );
    const kept = yield* keepSecrets(parts, CONFIG_PREFIX, given);
    refuseTouched(kept);
    if (kept.rewrites.size === 0) return command;
    const writes = command.writes.map((write, index) => {
      const { value, secret } = kept.rewrites.get(given[index]?.key ?? '') ?? {};
      return value === undefined ? write : { ...write, ...(secret ? pendingSecret(value) : { value }) };
    });
    return { ...command, writes };
  }

  /**
   * Checks that stored secrets which a rollback writes again can be decrypted. One that cannot would break every reader
   * that reveals it.
   */
  private *checkCiphertexts(command: Command): Steps {
    for (const { key, value } of settingValuesOf(command)) {
      const opened = isSecretValue(value) ? this.sealer.open(key, value) : null;
      if (opened instanceof WireError) throw opened;
      if (opened !== null) yield;
    }
  }

  private *sealed(command: ChangeCommand, origin: CommandOrigin): Steps<ChangeCommand> {
    const pending: readonly PendingWrite[] = command.writes;
    if (pending.every(({ plainSecret }) => plainSecret === undefined)) return command;
    const requestId = this.writeOnlyRequestId(command, origin);
    const writes: PendingWrite[] = [];
    for (const { plainSecret, ...write } of pending) {
      const key = command.prefix + write.name;
      writes.push(
        plainSecret === undefined ? write : { ...write, value: this.sealer.seal(key, plainSecret, requestId) },
      );
      yield;
    }
    if (origin.type !== 'idempotencyKey' || requestId !== undefined) return { ...command, writes };
    // Each attempt has other ciphertexts, so a repeat is recognised by what was requested.
    const requested = pending.flatMap(({ plainSecret, value, ...write }) => [
      JSON.stringify([write, value === null, plainSecret === undefined]),
      plainSecret ?? value ?? '',
    ]);
    return { ...command, writes, requestHash: this.sealer.fingerprint(origin.idempotencyKey, ...requested) };
  }

  /**
   * The id that makes every attempt encrypt alike, for a caller without `read`. Such a caller cannot use a
   * `requestHash`, which needs that permission.
   */
  private writeOnlyRequestId({ prefix }: ChangeCommand, origin: CommandOrigin): string | undefined {
    if (origin.type !== 'idempotencyKey' || !this.reader.auth.isEnabled) return undefined;
    // Expiry is checked when the command is applied.
    const actor = this.reader.auth.actor(origin.credential ?? '', 0);
    if (actor === null || actor.permissions.covers('read', prefixRange(prefix))) return undefined;
    return `${actor.identity}\n${origin.idempotencyKey}`;
  }
}

/** Encryption makes a request larger than it was when its limits were checked. @throws WireError */
export function checkSize(command: Command): void {
  const values = settingValuesOf(command);
  const byteCount = values.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  if (values.length <= MAX_CHANGE_KEYS && byteCount <= MAX_CHANGE_BYTES) return;
  const message = `changes: with its secrets encrypted, more than the limit of ${MAX_CHANGE_KEYS} keys or ${MAX_CHANGE_BYTES} bytes`;
  throw wireError('TOO_LARGE', message, { field: 'changes' });
}

function overwriteError(command: Command, { key, modRevision }: KeyRecord): WireError {
  const write = isChangeCommand(command) ? command.writes.find(({ name }) => command.prefix + name === key) : undefined;
  const expected = (command.type === 'put' ? command : write)?.expectedModRevision ?? modRevision;
  const path = settingPath(key);
  // A program that writes its defaults unless they exist expects this code.
  if (expected !== modRevision)
    return wireError(
      'REVISION_MISMATCH',
      `${path} is at revision ${modRevision}, not ${expected}; nothing was written`,
      {
        key: path.slice(path.indexOf('/') + 1),
        currentRevision: modRevision,
      },
    );
  return wireError(
    'INVALID_ARGUMENT',
    `${path} is a secret; write it with --secret (secret: true), or with --no-secret (secret: false) to store plain text`,
    { field: 'secret' },
  );
}
