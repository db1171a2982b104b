import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { Option, type Command } from 'commander';
import { failure, messageOf } from '../../cli-error.js';
import { environmentOfOneNode, findNode } from '../../cluster/node-environment.js';
import { SIGNAL_EXIT_BASE } from '../../exit-code.js';
import { ignoreEmbeddedStore } from '../../files/git-ignore.js';
import type { Output } from '../../output/output.js';
import { watchOverOrphan } from '../../postgres/orphan-watch.js';
import { withRuntimeSettings } from '../../supervisor/node-runtime.js';
import { serverEntry } from '../../supervisor/server-process.js';

const PASSED_ON: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR2'];

type NodeFlags = {
  readonly config?: string;
  readonly nodeId?: string;
  readonly join: boolean;
  readonly serverEntry?: string;
};

export function addNodeCommand(program: Command, output: Output): void {
  const command = program
    .command('node')
    .summary('run one node, from variables or a cluster file')
    .description(
      'Runs one node in the foreground. Without --config, it reads only LATCHKEY_* variables: set LATCHKEY_DATABASE_URL, and ' +
        'LATCHKEY_STANDBY=true for failover between processes (docs/operate/one-postgres.md). With --config, variables override the file.',
    )
    .option('--config <file>', 'the cluster file (see docs/reference/node-settings.md)')
    .option('--node-id <id>', 'with --config: id of the node to run')
    .option('--join', 'with --config: join an existing cluster; waits for "latchkey member add"', false)
    .addOption(new Option('--server-entry <file>').hideHelp());
  command.hook('preAction', () => checkFlags(command));
  command.action(async (flags: NodeFlags) => {
    if (flags.config === undefined || flags.nodeId === undefined) {
      const { becomeNode } = await import('../../supervisor/become-node.js');
      return becomeNode(flags.serverEntry);
    }
    const { readClusterFile } = await import('../../cluster/cluster-file.js');
    const description = readClusterFile(flags.config, (warning) => output.note(`latchkey: warning: ${warning}`));
    const node = findNode(description, flags.nodeId);
    const joining = flags.join ? { ...node, join: true } : node;
    const environment = environmentOfOneNode(description, joining, process.env);
    const { LATCHKEY_STORAGE: storage, LATCHKEY_DATA_DIR: dataDir } = environment;
    if (storage === 'embedded' && dataDir) ignoreEmbeddedStore(dataDir);
    return output.exitWith(await runInForeground(serverEntry(flags.serverEntry), environment));
  });
}

/** A member whose --config was forgotten must not start: on an empty database, it would found a cluster of its own. */
function checkFlags(command: Command): void {
  const { config, nodeId, join } = command.opts<NodeFlags>();
  if (config !== undefined) {
    if (nodeId === undefined) command.error("error: required option '--node-id <id>' not specified");
  } else if (nodeId !== undefined || join) {
    const instead = join ? 'LATCHKEY_JOIN=true in place of --join' : 'LATCHKEY_NODE_ID in place of --node-id';
    command.error(`error: required option '--config <file>' not specified; without a file, set ${instead}`);
  }
}

/**
 * Runs the server with this process's own terminal. It is in our process group, so a Ctrl-C reaches it by itself; a signal
 * that was sent to us alone is passed on, and a second SIGINT on its way does no harm to a node that is stopping.
 */
function runInForeground(entry: string, environment: Readonly<Record<string, string>>): Promise<number> {
  return new Promise((resolve, reject) => {
    const env = withRuntimeSettings(environment);
    const child = spawn(process.execPath, ['--enable-source-maps', entry], { env, stdio: 'inherit' });
    const passOn = (signal: NodeJS.Signals): void => {
      child.kill(signal);
    };
    for (const signal of PASSED_ON) process.on(signal, passOn);
    // If only this process is killed, an orphaned node would keep the ports and prevent a restart.
    const endWatch = child.pid === undefined ? () => undefined : watchOverOrphan(child.pid, null);
    child.once('error', (error) => reject(failure(`cannot start ${process.execPath}: ${messageOf(error)}`)));
    child.once('exit', (code, signal) => {
      for (const passed of PASSED_ON) process.off(passed, passOn);
      endWatch();
      resolve(code ?? SIGNAL_EXIT_BASE + (signal === null ? 0 : constants.signals[signal]));
    });
  });
}
