import { storedSecretBytes, type ChangeContext, type RequestOf } from '@latchkey/contracts';
import {
  CONFIG_PREFIX,
  revision,
  type ChangeCommand,
  type Command,
  type ConfigChangeCommand,
} from '@latchkey/state-machine';
import { bytesOfText } from '../../wire/key-text.js';

/** The key of a setting, or the prefix of many, as the state machine holds it. */
export const settingKey = (namespace: string, name: string = ''): string =>
  bytesOfText(`${CONFIG_PREFIX}${namespace}/${name}`);

export type PendingWrite = ChangeCommand['writes'][number] & { readonly plainSecret?: Uint8Array };

/** A secret until it is encrypted. The plain text is in a field that the log's codec does not know; `value` only reserves its size. */
export const pendingSecret = (plainSecret: Uint8Array): Pick<PendingWrite, 'value' | 'plainSecret'> => ({
  value: new Uint8Array(storedSecretBytes(plainSecret.length)),
  plainSecret,
});

/** @param prefix what all keys of the change start with */
export function changeCommandOf(request: RequestOf<'configChange'>, prefix: string = ''): ConfigChangeCommand {
  const { namespace, changes, author = '', force, ifLockHeld } = request;
  return {
    type: 'configChange',
    prefix: settingKey(namespace, prefix),
    writes: changes.map(({ key, value, ifRevision, secret }) => ({
      name: bytesOfText(key.slice(prefix.length)),
      ...(secret === true && value !== null ? pendingSecret(value) : { value }),
      ...(secret === false ? { replacesSecret: true } : {}),
      expectedModRevision: ifRevision === undefined ? null : revision(ifRevision),
    })),
    author: bytesOfText(author),
    comment: bytesOfText(commentOf(request)),
    lock: ifLockHeld === undefined ? null : { ...ifLockHeld, name: bytesOfText(ifLockHeld.name) },
    basis: null,
    requestHash: '',
    ...(force === true && { check: 'forced' }),
  };
}

/** The comment for the history, which is also its record of `force`. */
export const commentOf = ({ comment = '', force }: ChangeContext): string =>
  force === true ? `${comment} [forced]`.trimStart() : comment;

/** Why a change skips the `WriteCheck`, if it does. The log's codec does not know the field. */
export const skippedCheckOf = (command: Command): unknown => ('check' in command ? command.check : undefined);

/** Tells the `WriteCheck` which change a command takes back. The log's codec does not know the field. */
export const asUndoOf = <Given extends Command>(command: Given, undoneRevision: number): Given => ({
  ...command,
  undoneRevision,
});

/** Gives 0 for a command that is no undo. */
export const undoneRevisionOf = (command: Command): number =>
  'undoneRevision' in command ? Number(command.undoneRevision) : 0;

/** For a change that leaves every value as readers see it. */
export const NO_CHECK = { check: 'needless' };
