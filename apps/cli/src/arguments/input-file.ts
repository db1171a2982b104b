import { messageOf } from '@latchkey/text';
import { usageError } from '../cli-error.js';
import type { Output } from '../output/output.js';
import { openInput, refuseEmptyPath } from '../files/path-arguments.js';

/** Above what a node takes, so that the node's error names the limit that applies. */
const MAX_INPUT_BYTES = 2_000_000;

/** Reads a file, or standard input for `-`. @throws CliError (usage) */
export async function readInput(path: string): Promise<Buffer> {
  refuseEmptyPath(path);
  const chunks: Buffer[] = [];
  let byteCount = 0;
  try {
    const stream: AsyncIterable<Buffer> = openInput(path);
    for await (const chunk of stream) {
      chunks.push(chunk);
      byteCount += chunk.length;
      if (byteCount > MAX_INPUT_BYTES) throw new Error(`it is larger than ${MAX_INPUT_BYTES} bytes`);
    }
  } catch (error) {
    throw usageError(`cannot read ${path}: ${messageOf(error)}`);
  }
  return Buffer.concat(chunks);
}

/** Reads one JSON value, as strictly as an import does. @throws CliError (usage) */
export async function readJsonInput(path: string, output: Output): Promise<unknown> {
  // Loaded here, because other commands should not wait for the parsers.
  const { ConfigFileError, readJsonFile } = await import('@latchkey/config/files');
  try {
    const { value, warnings } = readJsonFile(path === '-' ? 'stdin' : path, await readInput(path));
    for (const warning of warnings) output.note(`warning: ${warning}`);
    return value;
  } catch (error) {
    throw error instanceof ConfigFileError ? usageError(error.message) : error;
  }
}
