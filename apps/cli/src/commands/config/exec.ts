import type { Command } from 'commander';
import { isSlipOf, variableName, withOverriddenFields } from '@latchkey/config/rules';
import type { RevealOptions } from '@latchkey/sdk';
import { CliError, usageError } from '../../cli-error.js';
import { withOneCluster } from '../../client/one-cluster.js';
import { withClient } from '../../client/with-client.js';
import { runGuarded } from '../../command-runner/guarded-command.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { parseConfigPrefix } from './config-path.js';
import { globalOptions } from '../../client/global-options.js';
import { showValue } from '../../arguments/json-value.js';
import { layersOption, viewOf, type LayersFlag } from './layers-flag.js';
import { readNamespaces } from './namespaces.js';
import { unlistedFields, type Setting } from './object-fields.js';
import { revealOption } from './secret-flags.js';

/** Well-known variables that would let whoever writes a setting choose the code that runs. */
const LOADER_VARIABLE =
  /^(PATH|NODE_OPTIONS|NODE_PATH|BASH_ENV|PYTHONPATH|JAVA_TOOL_OPTIONS|LD_(PRELOAD|LIBRARY_PATH|AUDIT)|DYLD_\w+)$/;
/** Linux takes no longer `NAME=value`. */
export const MAX_VARIABLE_BYTES = 128 * 1024 - 1;
const KILL_AFTER_MS = 10_000;

type ExecFlags = LayersFlag &
  RevealOptions & { readonly envPrefix?: string; readonly keepCase?: true; readonly allowEmpty?: true };

export function addExecCommand(config: Command, output: Output): void {
  config
    .command('exec')
    .description('Runs a command with settings as environment variables: limits/max becomes LIMITS_MAX.')
    .usage('[options] <prefix> -- <command> [args...]')
    .argument('<prefix>', 'namespace with an optional key prefix: payments/limits/')
    .argument('<command...>')
    .addOption(layersOption())
    .option('--env-prefix <text>', 'put this before every name, such as APP_')
    .option('--keep-case', 'do not convert names to upper case')
    .option('--allow-empty', 'start the command although the name, or one of its layers, has no settings')
    .addOption(revealOption())
    .action(async (path: string, [program = '', ...args]: readonly string[], flags: ExecFlags, command: Command) => {
      const { namespace, prefix } = parseConfigPrefix(path);
      const entries = await withClient<readonly Setting[]>(globalOptions(command), async (latchkey) => {
        const { reveal } = flags;
        const listed = await viewOf(latchkey, namespace, flags).getAll(prefix, { reveal, mask: true });
        const layers = latchkey.layers([...(flags.layers ?? []), namespace]);
        const fields = await unlistedFields(layers, prefix, listed, { reveal });
        return withFields(listed, fields, flags, output);
      });
      if (flags.allowEmpty !== true) {
        if (entries.length === 0) throw notStarted(`no settings under ${path}; check the name`);
        if (flags.layers !== undefined) await refuseSlips([...flags.layers, namespace], command, output);
      }
      const merged = flags.layers === undefined ? withOverriddenFields(entries) : entries;
      const environment = { ...process.env, ...variablesOf(merged, flags, output) };
      output.exitWith(
        await runGuarded({
          command: program,
          args,
          environment,
          stop: new AbortController().signal,
          killAfterMs: KILL_AFTER_MS,
          waitForChildren: false,
        }),
      );
    });
}

const notStarted = (problem: string): CliError =>
  new CliError(EXIT_CODE.notFoundOrHeld, `the command was not started: ${problem}, or add --allow-empty`);

/** A layer may be empty, but not one keystroke from a namespace that has settings. @throws CliError */
async function refuseSlips(layers: readonly string[], command: Command, output: Output): Promise<void> {
  const names = (await readNamespaces(withOneCluster(globalOptions(command), output))).map(({ name }) => name);
  for (const layer of layers.filter((each) => !names.includes(each))) {
    const meant = names.find((name) => !layers.includes(name) && isSlipOf(layer, name));
    if (meant !== undefined) throw notStarted(`${layer} has no settings; write ${meant}`);
  }
}

/** A field is left out if its variable name is taken. */
function withFields(
  listed: readonly Setting[],
  fields: readonly Setting[],
  { keepCase }: ExecFlags,
  output: Output,
): readonly Setting[] {
  const nameOf = (key: string): string => (keepCase === true ? key.replaceAll(/\W/g, '_') : variableName(key));
  const byName = new Map(listed.map(({ key }) => [nameOf(key), key]));
  const settings = [...listed];
  for (const field of fields) {
    const other = byName.get(nameOf(field.key));
    if (other === undefined) settings.push(field);
    else output.note(`warning: ${field.key} is not set, because ${other} has the same variable name`);
    byName.set(nameOf(field.key), other ?? field.key);
  }
  return settings;
}

function variablesOf(
  entries: readonly Setting[],
  { envPrefix = '', keepCase, reveal }: ExecFlags,
  output: Output,
): Record<string, string> {
  const twins = new Set(keepCase === true ? [] : caseTwins(entries));
  if (twins.size > 0) output.note(`warning: ${[...twins].join(', ')} keep their case, because they differ only in it`);
  const keys = new Map<string, string>();
  const variables = entries.map(({ key, value, secret }): [string, string] => {
    if (secret === true && reveal !== true)
      throw usageError(`${key} is a secret; pass --reveal to give secrets to the command`);
    const name = (envPrefix + (keepCase === true || twins.has(key) ? key : variableName(key))).replaceAll(/\W/g, '_');
    const text = showValue(value);
    if (keys.has(name)) throw usageError(`${keys.get(name)} and ${key} would both become ${name}; rename one`);
    if (LOADER_VARIABLE.test(name))
      throw usageError(`${key} would set ${name}, which decides what code runs; use --env-prefix`);
    if (text.includes('\0') || Buffer.byteLength(`${name}=${text}`) > MAX_VARIABLE_BYTES)
      throw usageError(
        `${key} cannot be an environment variable: it contains NUL or exceeds ${MAX_VARIABLE_BYTES} bytes`,
      );
    keys.set(name, key);
    return [name, text];
  });
  return Object.fromEntries(variables);
}

/** Valid names that differ only in case, such as `HTTP_PROXY` and `http_proxy`. Windows takes them for one variable. */
function caseTwins(entries: readonly Setting[]): readonly string[] {
  if (process.platform === 'win32') return [];
  const groups = new Map<string, readonly string[]>();
  for (const { key } of entries) groups.set(variableName(key), [...(groups.get(variableName(key)) ?? []), key]);
  return [...groups.values()].filter((keys) => keys.length > 1 && keys.every((key) => /^\w+$/.test(key))).flat();
}
