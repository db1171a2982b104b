import type { ProcessStatus, ResultOf } from '@latchkey/contracts';
import type { Command } from 'commander';
import { failure, usageError } from '../../cli-error.js';
import { requestJson } from '../../client/http-client.js';
import { newEncryptionKey } from '../../cluster/encryption-keys.js';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import { globalOptions, type GlobalOptions } from '../../client/global-options.js';

type NodeKeys = ResultOf<'secretKeys'>;
type KeyStatus = {
  readonly id: string;
  readonly current: number;
  readonly history: number;
  readonly loadedOn: readonly string[];
  readonly activeOn: readonly string[];
};

export function addSecretsCommands(program: Command, output: Output): void {
  const secrets = program
    .command('secrets')
    .summary('manage the keys that encrypt secret settings')
    .description('Creates and rotates the encryption keys behind "config set --secret".');
  secrets
    .command('keygen')
    .description('Prints a new key, as a line for LATCHKEY_ENCRYPTION_KEYS_FILE.')
    .argument('[id]', 'a name for the key (default: random)')
    .action((id: string | undefined) => {
      if (id !== undefined && !/^[\w.-]{1,32}$/.test(id))
        throw usageError('a key id has 1 to 32 letters, digits, ".", "_" or "-"');
      output.line(newEncryptionKey(id));
    });
  secrets
    .command('status')
    .description('Shows which keys each endpoint has, and which are still in use.')
    .action(async (_flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const keys = statusOf(await askNodes(options, output));
      if (options.json) output.json({ keys });
      else output.line(keyTable(keys));
    });
  secrets
    .command('reencrypt')
    .description('Encrypts every current secret with the active key, and shows which keys are still in use.')
    .action((_flags: unknown, command: Command) => reencrypt(globalOptions(command), output));
}

async function reencrypt(options: GlobalOptions, output: Output): Promise<void> {
  const nodes = await askNodes(options, output);
  if (new Set(nodes.map(({ activeKeyId }) => activeKeyId)).size > 1) {
    const active = nodes.map(({ nodeId, activeKeyId }) => `${nodeId}: ${activeKeyId ?? 'none'}`).join(', ');
    throw failure(`the nodes encrypt with different keys (${active}); put the same key first on each and restart it`);
  }
  let reencrypted = 0;
  let batch: ResultOf<'secretReencrypt'>;
  do {
    // The wire contract of the path.
    batch = (await requestJson(options, { method: 'POST', path: '/v1/secrets/reencrypt', body: {} })) as typeof batch;
    reencrypted += batch.reencrypted;
  } while (batch.more);
  const keys = statusOf(await askNodes(options, null));
  if (options.json) output.json({ reencrypted, skipped: batch.skipped, keys });
  else output.line(`secrets re-encrypted: ${reencrypted}\n${keyTable(keys)}`);
  if (batch.skipped.length > 0) throw failure(`some secrets were not re-encrypted: ${batch.skipped.join('; ')}`);
}

/** Asks every endpoint, and warns of the members that were not reached. @throws ServiceError if none responds */
async function askNodes(options: GlobalOptions, output: Output | null): Promise<readonly NodeKeys[]> {
  const requests = options.endpoints.map((endpoint) =>
    requestJson({ ...options, endpoints: [endpoint] }, { method: 'GET', path: '/v1/secrets/keys' }),
  );
  // The casts state the wire contracts of the paths.
  const nodes = (await Promise.allSettled(requests)).flatMap((result) =>
    result.status === 'fulfilled' ? [result.value as NodeKeys] : [],
  );
  if (nodes.length === 0) await requests[0];
  const { members, standby } = (await requestJson(options, {
    method: 'GET',
    path: '/v1/status',
  })) as ResultOf<'status'>;
  if (standby !== undefined) return keysOfProcesses(nodes[0]?.encryptionKeys ?? [], standby.processes);
  const missing = members.map(({ id }) => id).filter((id) => !nodes.some(({ nodeId }) => nodeId === id));
  if (missing.length > 0)
    output?.note(`warning: the keys of ${missing.join(', ')} were not checked: not in --endpoints, or not responding`);
  return nodes;
}

/** The active process answers at every endpoint, so the keys of the others come from its status. */
function keysOfProcesses(uses: NodeKeys['encryptionKeys'], processes: readonly ProcessStatus[]): NodeKeys[] {
  return processes.map(({ name, encryptionKeyIds: ids }) => {
    const unused = ids.filter((id) => !uses.some((use) => use.id === id)).map((id) => ({ id, current: 0, history: 0 }));
    const encryptionKeys = [...uses, ...unused].map((use) => ({ ...use, loaded: ids.includes(use.id) }));
    return { nodeId: name, activeKeyId: ids[0] ?? null, encryptionKeys };
  });
}

function statusOf(nodes: readonly NodeKeys[]): readonly KeyStatus[] {
  const idsOf = (matches: (node: NodeKeys) => boolean): string[] => nodes.filter(matches).map(({ nodeId }) => nodeId);
  const uses = new Map(nodes.flatMap(({ encryptionKeys }) => encryptionKeys).map((use) => [use.id, use]));
  return Array.from(uses.values(), ({ id, current, history }) => ({
    id,
    current,
    history,
    loadedOn: idsOf(({ encryptionKeys }) => encryptionKeys.some((use) => use.id === id && use.loaded)),
    activeOn: idsOf(({ activeKeyId }) => activeKeyId === id),
  }));
}

function keyTable(keys: readonly KeyStatus[]): string {
  if (keys.length === 0) return 'no encryption keys; create one with "latchkey secrets keygen"';
  return formatTable<KeyStatus>(
    [
      { heading: 'KEY', cell: ({ id }) => id },
      { heading: 'SECRETS', cell: ({ current }) => String(current), align: 'right' },
      { heading: 'PAST VERSIONS', cell: ({ history }) => String(history), align: 'right' },
      { heading: 'LOADED ON', cell: ({ loadedOn }) => loadedOn.join(',') || '-' },
      { heading: 'STATE', cell: stateOf },
    ],
    keys,
  );
}

function stateOf({ current, history, loadedOn, activeOn }: KeyStatus): string {
  if (loadedOn.length === 0) return 'missing';
  if (activeOn.length > 0) return `encrypts on ${activeOn.join(',')}`;
  if (current > 0) return 'in use';
  return history > 0 ? 'needed for history only' : 'unused';
}
