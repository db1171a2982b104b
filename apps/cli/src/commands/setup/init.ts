import { randomBytes } from 'node:crypto';
import { basename } from 'node:path';
import { Option, type Command } from 'commander';
import { parseHosts } from '../../certificates/hosts.js';
import { DURABLE_STORAGE_KINDS } from '../../cluster/cluster-description.js';
import { newEncryptionKey } from '../../cluster/encryption-keys.js';
import { newSecret } from '../../init/secure-cluster.js';
import type { InitOptions, InitResult } from '../../init/init-cluster.js';
import type { Output } from '../../output/output.js';
import { shellPath, shellWord } from '../../output/shell-word.js';
import { daysOption, directoryOption, parseName } from './cert.js';
import { globalOptions } from '../../client/global-options.js';
import { DEFAULT_CLIENT_PORT, DEFAULT_PEER_PORT, portOption } from './up.js';

const PORT_HELP = 'nodes that share a host use consecutive ports';

type InitFlags = Omit<InitOptions, 'clusterId'> & { readonly clusterId?: string; readonly env?: boolean };

export function addInitCommand(program: Command, output: Output): void {
  const hosts = new Option('--hosts <list>', 'comma-separated names or IP addresses, one for each node')
    .argParser(parseHosts)
    .makeOptionMandatory();
  const init = program
    .command('init')
    .summary('write the files of a new cluster, or print its secrets as variables')
    .description(
      'Writes a cluster file, secrets and certificates for a new cluster. It never overwrites a file. ' +
        'With --env, it needs no --hosts, and prints the secrets of a node that runs without files.',
    )
    .addOption(hosts)
    .addOption(directoryOption())
    .option('--cluster-id <id>', 'name of the cluster (default: random)', parseName)
    .option(
      '--san <list>',
      "further names or addresses for every node's certificate, such as a load balancer",
      parseHosts,
    )
    .addOption(new Option('--storage <kind>', "the nodes' store").choices(DURABLE_STORAGE_KINDS).default('embedded'))
    .addOption(portOption('--client-port <port>', PORT_HELP, DEFAULT_CLIENT_PORT))
    .addOption(portOption('--peer-port <port>', PORT_HELP, DEFAULT_PEER_PORT))
    .addOption(daysOption());
  const env = new Option('--env', 'only print a new admin token and encryption key, as NAME=value lines');
  init
    .addOption(env.conflicts(init.options.map((option) => option.attributeName())))
    .on('option:env', () => hosts.makeOptionMandatory(false))
    .action(async (flags: InitFlags, command: Command) => {
      const { json } = globalOptions(command);
      if (flags.env === true) {
        printSecrets(json, output);
        return;
      }
      const { initCluster } = await import('../../init/init-cluster.js');
      const result = await initCluster({ clusterId: `latchkey-${randomBytes(4).toString('hex')}`, ...flags });
      if (json) output.json(result);
      else output.line(nextSteps(result, flags));
    });
}

/** No quotes or comments: Docker and kubectl would keep quotes as part of a value, and these values need none in a shell. */
function printSecrets(json: boolean, output: Output): void {
  const variables = { LATCHKEY_BOOTSTRAP_TOKEN: newSecret().trim(), LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() };
  if (json) output.json(variables);
  else for (const [name, value] of Object.entries(variables)) output.line(`${name}=${value}`);
}

const EMBEDDED_ADVICE =
  'These nodes use the embedded store. For production, Postgres is recommended: pass --storage postgres (docs/operate/storage.md).';

function nextSteps(result: InitResult, { storage, days }: InitFlags): string {
  const { clusterId, directory, clusterFile, caFile, caKeyFile, tokenFile, sharedFiles, nodes } = result;
  const rows = [
    { place: 'every node', files: sharedFiles },
    ...nodes.map(({ id, host, files }) => ({ place: `${id} (${host})`, files })),
  ];
  const width = Math.max(...rows.map(({ place }) => place.length));
  const endpoints = shellWord(nodes.map(({ endpoint }) => endpoint).join(','));
  return [
    `Wrote cluster ${clusterId} to ${directory}`,
    '',
    '1. Copy these files into one directory on each machine, owned by the user that runs the node:',
    ...rows.map(({ place, files }) => `     ${place.padEnd(width)}  ${files.map((path) => basename(path)).join(' ')}`),
    `   Keep ${basename(caKeyFile)} off the nodes. Back it up, together with encryption-keys.`,
    '',
    storage === 'postgres'
      ? '2. Start each node on its machine, with its own database in LATCHKEY_DATABASE_URL:'
      : '2. Start each node on its machine. Its data goes to data/ beside the cluster file:',
    ...nodes.map(({ id }) => `     latchkey node --config ${shellPath(clusterFile)} --node-id ${id}`),
    '',
    '3. Connect as the administrator:',
    `     export LATCHKEY_ENDPOINTS=${endpoints}`,
    `     export LATCHKEY_CA=${shellPath(caFile)} LATCHKEY_TOKEN_FILE=${shellPath(tokenFile)}`,
    '     latchkey status',
    '',
    `The node certificates expire in ${days} days. Renew each with: latchkey cert node <id> --renew --dir ${shellPath(directory)}`,
    ...(storage === 'embedded' ? [EMBEDDED_ADVICE] : []),
  ].join('\n');
}
