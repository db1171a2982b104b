import { createInterface } from 'node:readline';
import { Option } from 'commander';
import { decodeText, NotText } from '@latchkey/text';
import { CliError, usageError } from '../../cli-error.js';
import { parseValue } from '../../arguments/json-value.js';
import { readInput } from '../../arguments/input-file.js';

export const revealOption = (): Option => new Option('--reveal', 'decrypt secrets instead of masking them');

/**
 * The value of `config set --secret`. Anything but a JSON object, list or string is kept as text: `123456` and `{x7` are
 * passwords, and a message would quote them.
 * @throws CliError (usage)
 */
export function secretValue(text: string, asText: boolean): unknown {
  try {
    return /^\s*[{[]|^".*"$/s.test(text) ? parseValue(text, asText, () => undefined) : text;
  } catch (error) {
    if (error instanceof CliError) return text;
    throw error;
  }
}

export async function readSecret(): Promise<string> {
  const text = process.stdin.isTTY ? await prompt() : decode(await readInput('-'));
  if (text === '') throw usageError('standard input is empty; the secret was not set');
  return text;
}

/** Drops the line end after a single line. Text of several lines, such as a PEM key, keeps its last one. */
function decode(bytes: Buffer): string {
  try {
    return decodeText(bytes).replace(/^([^\r\n]*)\r*\n$/, '$1');
  } catch (error) {
    if (!(error instanceof NotText)) throw error;
    throw usageError('the secret is not UTF-8 text; convert it, or encode binary data as base64');
  }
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
