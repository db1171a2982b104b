import { InvalidArgumentError, Option, type Command } from 'commander';
import type { Output } from '../../output/output.js';
import { MAX_NODES, STORAGE_KINDS, type StorageKind } from '../../cluster/cluster-description.js';
import { startEmbeddedPostgres } from '../../postgres/embedded-postgres.js';
import { stopWithStdin } from '../../processes/stop-signals.js';
import { serverEntry } from '../../supervisor/server-process.js';
import { globalOptions } from '../../client/global-options.js';

export const DEFAULT_NODES = 3;
const DEFAULT_DATA = '.latchkey';
export const DEFAULT_CLIENT_PORT = 7301;
export const DEFAULT_PEER_PORT = 7401;
const PORT_MAX = 65_535;

type UpFlags = {
  readonly nodes: number;
  readonly dataDir: string;
  readonly storage: StorageKind;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly secure?: boolean;
  readonly fresh?: boolean;
  readonly serverEntry?: string;
  readonly stopWithStdin?: boolean;
};

export function addUpCommand(program: Command, output: Output): void {
  const up = program
    .command('up')
    .summary('run a cluster on this machine')
    .description(
      'Runs a cluster on this machine: one process and one store per node. Ctrl-C stops it and keeps the data.',
    )
    .addOption(
      new Option('--nodes <count>', 'number of nodes').default(DEFAULT_NODES).argParser(integerBetween(1, MAX_NODES)),
    )
    .option('--data-dir <directory>', 'directory for data, logs and cluster.json', DEFAULT_DATA)
    .addOption(
      new Option('--storage <kind>', 'postgres and embedded are durable; memory keeps nothing')
        .choices(STORAGE_KINDS)
        .default('postgres', 'what --data-dir holds, else postgres if installed, else embedded'),
    )
    .addOption(
      portOption(
        '--client-port <port>',
        'port of the first node; the others use consecutive ports',
        DEFAULT_CLIENT_PORT,
      ),
    )
    .addOption(
      portOption('--peer-port <port>', 'port of the first node; the others use consecutive ports', DEFAULT_PEER_PORT),
    )
    .option('--secure', 'turn on TLS and authentication; later starts on this data keep them')
    .option('--fresh', 'delete the existing cluster data first')
    .addOption(new Option('--server-entry <file>').hideHelp())
    .addOption(new Option('--stop-with-stdin', 'for programs that start it: stop when stdin closes').hideHelp());
  up.action(async (flags: UpFlags, command: Command) => {
    const { runUp } = await import('../../supervisor/run-up.js');
    const { humanReport, jsonReport } = await import('../../supervisor/up-report.js');
    if (flags.stopWithStdin === true) stopWithStdin();
    warnOfStoragePlugin(output);
    const report = globalOptions(command).json ? jsonReport(output.line) : humanReport(output.line);
    const exitCode = await runUp(
      {
        dataPath: flags.dataDir,
        nodeCount: flags.nodes,
        storage: command.getOptionValueSource('storage') === 'default' ? null : flags.storage,
        clientPort: flags.clientPort,
        peerPort: flags.peerPort,
        secure: flags.secure ?? false,
        fresh: flags.fresh ?? false,
        onDefaultPorts: flags.clientPort === DEFAULT_CLIENT_PORT && flags.nodes === DEFAULT_NODES,
      },
      {
        startDatabase: (options) => startEmbeddedPostgres({ ...options, onInstall: output.note }),
        serverEntry: serverEntry(flags.serverEntry),
        environment: process.env,
        report,
      },
    );
    output.exitWith(exitCode);
  });
}

function warnOfStoragePlugin(output: Output): void {
  if (['', ...STORAGE_KINDS].includes(process.env['LATCHKEY_STORAGE'] ?? '')) return;
  output.note('latchkey: warning: "up" ignores LATCHKEY_STORAGE; run a storage plug-in with "latchkey node"');
}

export function portOption(flags: string, description: string, port: number): Option {
  return new Option(flags, description).default(port).argParser(integerBetween(1, PORT_MAX - MAX_NODES));
}

export function integerBetween(least: number, most: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!/^\d+$/.test(text) || value < least || value > most) {
      throw new InvalidArgumentError(`Expected an integer from ${least} to ${most}.`);
    }
    return value;
  };
}
