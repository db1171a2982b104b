import { isUtf8 } from 'node:buffer';
import { createInterface } from 'node:readline';
import { Option } from 'commander';
import type { ConfigClient } from '@latchkey/sdk';
import { CliError, usageError } from '../../cli-error.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { firstOf } from '../rollouts/rollout-text.js';
import { parseValue } from '../arguments/json-value.js';
import { readInput } from '../arguments/input-file.js';

export const revealOption = (): Option => new Option('--reveal', 'decrypt secrets instead of masking them');

/** No file format marks a secret, so the node that imports the file may not know of one. */
export async function warnOfRevealed(config: ConfigClient, prefix: string | undefined, output: Output): Promise<void> {
  const keys = (await config.getAll(prefix)).flatMap(({ key, secret }) => (secret === true ? key : []));
  if (keys.length === 0) return;
  output.note(
    printable(
      `warning: the export has secrets in plain text (${firstOf(keys)}). An import stores them as plain settings, unless they are secrets there already or it has --secret`,
    ),
  );
}

/**
 * The value of `config set --secret`. Where JSON would refuse or respell it (`{x7`, `1e5`), it is kept as text: it is probably a
 * password, and a message would quote it.
 * @throws CliError (usage)
 */
export async function secretValue(argument: string | undefined, asText: boolean): Promise<unknown> {
  const text = argument === undefined || argument === '-' ? await readSecret() : argument;
  try {
    let isRespelled = false;
    const value = parseValue(text, asText, () => (isRespelled = true));
    return typeof value !== 'object' && (isRespelled || text !== text.trim()) ? text : value;
  } catch (error) {
    if (error instanceof CliError) return text;
    throw error;
  }
}

async function readSecret(): Promise<string> {
  const text = process.stdin.isTTY ? await prompt() : decode(await readInput('-'));
  if (text === '') throw usageError('standard input is empty; the secret was not set');
  return text;
}

/** Drops a byte order mark, and the line end after a single line. Text of several lines, such as a PEM key, keeps its last one. */
function decode(bytes: Buffer): string {
  if (!isUtf8(bytes) || bytes.includes(0))
    throw usageError('the secret is not UTF-8 text; convert it, or encode binary data as base64');
  return new TextDecoder().decode(bytes).replace(/^([^\r\n]*)\r?\n$/, '$1');
}

function prompt(): Promise<string> {
  // Without an output, nothing is echoed.
  const terminal = createInterface({ input: process.stdin, terminal: true, historySize: 0 });
  process.stderr.write('secret (one line, not shown): ');
  return new Promise<string>((resolve) => terminal.once('line', resolve).once('close', () => resolve(''))).finally(
    () => {
      terminal.close();
      process.stderr.write('\n');
    },
  );
}
