import { readFile, stat } from 'node:fs/promises';
import { decodeText } from '@latchkey/text';

/** Reads `LATCHKEY_DATABASE_URL_FILE` again. Null if there is none, or it is missing for now, or is a pipe. */
export async function readDatabaseUrlFile(path: string | undefined): Promise<string | null> {
  try {
    return path !== undefined && (await stat(path)).isFile() ? decodeText(await readFile(path)) : null;
  } catch {
    // The warning SECRET_FILE_LOST reports it.
    return null;
  }
}
