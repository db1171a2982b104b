import { pathToFileURL } from 'node:url';
import { usageError } from '../cli-error.js';
import { ignoreEmbeddedStore } from '../files/git-ignore.js';
import { withRuntimeSettings } from './node-runtime.js';
import { serverEntry } from './server-process.js';

type Variables = Readonly<Record<string, string>>;

/**
 * Turns this process into a node with the settings of its environment. With no parent in between, every signal reaches the node,
 * including SIGKILL and SIGSTOP, and the exit code is the node's.
 * @throws CliError
 */
export async function becomeNode(entryOverride?: string): Promise<void> {
  // The environment holds only strings.
  const variables = { ...process.env } as Variables;
  // A node that was meant to have a cluster file would found a cluster of its own.
  if (variables['LATCHKEY_CONFIG'])
    throw usageError('LATCHKEY_CONFIG is not read; name the cluster file with --config, or unset the variable');
  for (const warning of unusedVariables(variables))
    await new Promise((resolve) => process.stderr.write(`latchkey: warning: ${warning}\n`, resolve));
  const { LATCHKEY_STORAGE: storage, LATCHKEY_DATA_DIR: dataDir } = variables;
  if (storage === 'embedded' && dataDir) ignoreEmbeddedStore(dataDir);
  const entry = serverEntry(entryOverride);
  // Only a new program takes the runtime settings.
  if (canReplaceProgram(variables)) {
    const args = [process.execPath, ...process.execArgv, '--enable-source-maps', entry];
    process.execve?.(process.execPath, args, withRuntimeSettings(variables));
  }
  // Without those settings, source maps would cost about 10 MiB.
  await import(pathToFileURL(entry).href);
}

/** `execve` keeps only the standard streams. It would close a process manager's channel, or the pipe of `_FILE=<(command)`. */
function canReplaceProgram(variables: Variables): boolean {
  const namesDescriptor = Object.values(variables).some((value) => /^\/(dev|proc\/self)\/fd\//.test(value));
  return process.platform !== 'win32' && process.channel === undefined && !namesDescriptor;
}

/** A node refuses unknown variables itself. It accepts these, although they do not do what their names suggest. */
function unusedVariables(variables: Variables): string[] {
  const given = (name: string): string[] =>
    [`LATCHKEY_${name}`, `LATCHKEY_${name}_FILE`].filter((form) => variables[form]);
  const lacks = (name: string): boolean => given(name).length === 0;
  const storage = variables['LATCHKEY_STORAGE'] || 'postgres';
  const rules: readonly (readonly [name: string, isUnused: boolean, advice: string])[] = [
    ['TOKEN', lacks('BOOTSTRAP_TOKEN'), 'LATCHKEY_BOOTSTRAP_TOKEN turns authentication on'],
    ['CERT', lacks('CLIENT_TLS_CERT'), 'LATCHKEY_CLIENT_TLS_CERT_FILE turns TLS on'],
    ['DATABASE_PASSWORD', true, 'the password belongs in LATCHKEY_DATABASE_URL'],
    ['DATA', true, 'the embedded store is in LATCHKEY_DATA_DIR'],
    ['DATABASE_URL', ['embedded', 'memory'].includes(storage), `LATCHKEY_STORAGE is ${storage}`],
    ['DATA_DIR', ['postgres', 'memory'].includes(storage), `LATCHKEY_STORAGE is ${storage}`],
  ];
  return rules.flatMap(([name, isUnused, advice]) =>
    isUnused ? given(name).map((form) => `${form} has no effect on this node; ${advice}`) : [],
  );
}
