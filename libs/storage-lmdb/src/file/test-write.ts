import { randomBytes } from 'node:crypto';
import { access, constants, open, rm, stat } from 'node:fs/promises';
import { LogStoreError } from '@latchkey/replica';
import { codeOf, messageOf } from '@latchkey/text';

const TEST_BYTES = 64 * 1024;
const SUMMARIES: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full',
  EDQUOT: 'the disk quota is used up',
  EFBIG: 'the file size limit of the process is reached',
  EROFS: 'the file system is read-only',
  EACCES: 'the data directory or a file in it is not writable',
  EPERM: 'the data directory or a file in it is not writable',
  ENOENT: 'the data directory or a file in it was deleted',
};

/**
 * Checks that the file at `path` could grow, with a scratch file beside it. A commit would not do: it reuses free pages, and
 * succeeds on a file that was deleted or made read-only after it was opened.
 * @param minBytes a size that files beside it will need
 * @throws LogStoreError unavailable
 */
export async function testGrowth(path: string, minBytes = 0): Promise<void> {
  const scratch = `${path}-test`;
  try {
    await access(path, constants.W_OK);
    // At the same offset, to meet a file size limit. Other systems may fill the gap with zeros.
    const position = process.platform === 'linux' ? Math.max((await stat(path)).size, minBytes - TEST_BYTES) : 0;
    const file = await open(scratch, 'w');
    try {
      // Random, so that a compressing file system needs the space too.
      const bytes = randomBytes(TEST_BYTES);
      for (let done = 0; done < TEST_BYTES;)
        done += (await file.write(bytes, done, TEST_BYTES - done, position + done)).bytesWritten;
      await file.datasync();
    } finally {
      await file.close();
      await rm(scratch, { force: true });
    }
  } catch (error) {
    const code = codeOf(error) ?? 'unknown error';
    const summary = SUMMARIES[code] ?? `the store cannot be written (${code})`;
    throw new LogStoreError('unavailable', `cannot write beside ${path}: ${messageOf(error)}`, {
      cause: error,
      summary,
    });
  }
}
