import { Command, CommanderError } from 'commander';
import { suggestLongerOption } from './arguments/longer-option.js';
import { addAuthCommands } from './commands/auth/auth.js';
import { addBackupCommand } from './commands/cluster/backup.js';
import { addCertCommands } from './commands/setup/cert.js';
import { addCompactCommand } from './commands/cluster/compact.js';
import { addCompletionCommand } from './commands/setup/completion.js';
import { addConfigCommands } from './commands/config/config.js';
import { addDoctorCommand } from './commands/cluster/doctor.js';
import { addElectCommand } from './commands/locks/elect.js';
import { addElectionsCommand } from './commands/locks/elections.js';
import { separateChildArguments } from './arguments/child-arguments.js';
import { addGlobalOptions, decodedArguments } from './client/global-options.js';
import { addInitCommand } from './commands/setup/init.js';
import { addInstancesCommand } from './commands/locks/instances.js';
import { addKvCommands } from './commands/kv/kv.js';
import { addLeaseCommands } from './commands/locks/lease.js';
import { addLockCommand } from './commands/locks/lock.js';
import { addLocksCommand } from './commands/locks/locks.js';
import { addMemberCommands } from './commands/cluster/member.js';
import { addNodeCommand } from './commands/setup/node.js';
import { addPostgresCommand } from './commands/setup/postgres.js';
import { addProblemsCommand } from './commands/cluster/problems.js';
import { addRestoreCommand } from './commands/cluster/restore.js';
import { addRolloutCommands } from './commands/rollouts/rollout.js';
import { addStatusCommand } from './commands/cluster/status.js';
import { addTransferLeaderCommand } from './commands/cluster/transfer-leader.js';
import { addJobsCommand } from './commands/jobs/jobs.js';
import { addPartitionsCommand } from './commands/jobs/partitions.js';
import { addOnceCommand } from './commands/locks/once.js';
import { addUnlockCommand } from './commands/locks/unlock.js';
import { addUpCommand } from './commands/setup/up.js';
import { addWaitSafeToStopCommand } from './commands/cluster/wait-safe-to-stop.js';
import { assertCleanOperands, assertUtf8Arguments } from './argument-encoding.js';
import { messageOf } from './cli-error.js';
import { EXIT_CODE, EXIT_CODE_HELP } from './exit-code.js';
import { processOutput, type Output } from './output/output.js';
import { printable, printableJson } from './output/printable.js';
import { reportOf, type FailureReport } from './report-error.js';
import { VERSION } from './version.js';
import { addSecretsCommands } from './commands/config/secrets.js';
import { warnOfOddDirectories } from './files/path-arguments.js';

const NAME = 'latchkey';

/** The commands by their heading in the help. */
const COMMAND_GROUPS: Readonly<Record<string, readonly ((program: Command, output: Output) => void)[]>> = {
  'Start a cluster:': [addUpCommand, addInitCommand, addNodeCommand, addPostgresCommand],
  'Locks and elections:': [addLockCommand, addLocksCommand, addUnlockCommand, addElectCommand, addElectionsCommand],
  'Jobs:': [addPartitionsCommand, addJobsCommand, addOnceCommand],
  'Configuration:': [addConfigCommands, addRolloutCommands, addInstancesCommand],
  'Raw keys and leases:': [addKvCommands, addLeaseCommands],
  'Operate a cluster:': [
    addProblemsCommand,
    addStatusCommand,
    addDoctorCommand,
    addMemberCommands,
    addTransferLeaderCommand,
    addWaitSafeToStopCommand,
    addCompactCommand,
    addBackupCommand,
    addRestoreCommand,
  ],
  'Security:': [addAuthCommands, addCertCommands, addSecretsCommands],
  'Help:': [addCompletionCommand],
};

/** Runs one command line. Whatever happens ends in an exit code and at most one line on stderr. */
export async function runProgram(argv: readonly string[], output: Output = processOutput): Promise<void> {
  const json = asksForJson(argv);
  try {
    assertUtf8Arguments(argv);
    const program = createProgram(output, json);
    if (argv[2] !== '--encoded') program.hook('preAction', (_program, command) => assertCleanOperands(command));
    await program.parseAsync(separateChildArguments(program, decodedArguments(argv.slice(2))), { from: 'user' });
  } catch (error) {
    if (error instanceof CommanderError) {
      // Commander has already printed the message.
      output.exitWith(error.exitCode === 0 ? EXIT_CODE.ok : EXIT_CODE.usage);
      return;
    }
    const report = reportOf(error);
    output.note(failureLine(report, json));
    output.exitWith(report.exitCode);
  }
}

export function createProgram(output: Output, json: boolean): Command {
  const program = new Command(NAME);
  program
    .description('Distributed locks and live configuration.')
    .version(VERSION, '--version', 'print the version')
    .exitOverride()
    .configureHelp({ showGlobalOptions: true })
    .addHelpText('after', EXIT_CODE_HELP);
  addGlobalOptions(program);
  if (!json) program.hook('preAction', (_program, command) => warnOfOddDirectories(command, output));
  for (const [heading, adders] of Object.entries(COMMAND_GROUPS)) {
    program.commandsGroup(heading);
    for (const add of adders) add(program, output);
  }
  // The help command is listed in the last group.
  program.helpCommand(true);
  reportUsageErrors(program, (text) => output.note(usageLine(text, json)));
  return program;
}

function reportUsageErrors(command: Command, report: (text: string) => void): void {
  command.configureOutput({ outputError: (text) => report(suggestLongerOption(text, command)) });
  for (const child of command.commands) reportUsageErrors(child, report);
}

/** Detects `--json` before parsing, so that usage errors are JSON too. Arguments after "--" belong to another program. */
function asksForJson(argv: readonly string[]): boolean {
  const end = argv.indexOf('--');
  return argv.slice(0, end === -1 ? argv.length : end).includes('--json');
}

function failureLine({ code, message, details }: Omit<FailureReport, 'exitCode'>, json: boolean): string {
  return json
    ? printableJson({ error: { code, message, details } })
    : `${NAME}: ${message.split('\n').map(printable).join('\n')}`;
}

/** Formats a Commander error, with its suggestion, as one error line of the CLI. */
function usageLine(text: string, json: boolean): string {
  const message = messageOf(text)
    .replace(/^error: /, '')
    .replace(
      /'--token(=.*)?'.*/,
      "'--token'; set LATCHKEY_TOKEN or use --token-file, because other users can see arguments",
    );
  return failureLine({ code: 'INVALID_ARGUMENT', message, details: {} }, json);
}
