import {
  CLUSTER_IDENTITY,
  isChangeCommand,
  namespacePrefixOf,
  type Command,
  type CommandOrigin,
  type StateReader,
} from '@latchkey/state-machine';
import type { Proposer } from '../../cluster/log/proposer.js';
import { bodyOf } from '../../wire/failures.js';

const MAX_NAMESPACES = 8;

/** Adds `config.force` to the audit log, after the entry of the write itself. Only the cluster may write such a note. */
export async function auditForce(
  { reader, proposer }: { readonly reader: StateReader; readonly proposer: Pick<Proposer, 'propose'> },
  command: Command,
  { credential = '', written }: Pick<CommandOrigin, 'credential'> & { readonly written: string },
): Promise<void> {
  if (!reader.auth.isEnabled || !(isChangeCommand(command) || command.type === 'rolloutEnd')) return;
  const names = command.type === 'rolloutEnd' ? [''] : command.writes.map(({ name }) => name);
  const prefixes = new Set(names.map((name) => namespacePrefixOf(command.prefix + name)));
  const detail = `${written}, by ${reader.auth.actor(credential, 0)?.identity ?? '(unknown)'}`;
  const notes = [...prefixes].slice(0, MAX_NAMESPACES).map((prefix): Command => ({
    type: 'auditNote',
    action: 'config.force',
    target: prefix.split('/')[1] ?? '',
    detail,
  }));
  // The write is stored, and its history has the mark too.
  await proposer.propose(notes, { type: 'none', credential: CLUSTER_IDENTITY }).catch(bodyOf);
}
