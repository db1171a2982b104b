import { closeSync, constants, lstatSync, openSync, readlinkSync } from 'node:fs';

/** A POSIX shell redirects descriptors 0 to 9. */
const SHELL_DESCRIPTORS = 10;
/** Enough to see both ends of each pipe that Node opens at startup. */
const INSPECTED_DESCRIPTORS = 32;

type Descriptor = { readonly target: string; readonly mode: number };

export function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', constants.O_RDONLY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}

/** The `stdio` option that passes on the standard streams and, on Linux, redirections such as `3>log`, which Node would close. */
export function inheritedStdio(): (number | 'ignore')[] {
  const open = Array.from({ length: INSPECTED_DESCRIPTORS }, (_, fd) => describe(fd));
  const isEventLoop = (file: Descriptor | null): boolean => file?.target.startsWith('anon_inode:') === true;
  const firstOfNode = open.findIndex(isEventLoop);
  return open.slice(0, SHELL_DESCRIPTORS).map((file, fd) => {
    if (fd <= 2) return fd;
    if (file === null || isEventLoop(file)) return 'ignore';
    const hasBothEnds =
      file.target.startsWith('pipe:') &&
      open.some((other) => other?.target === file.target && other.mode !== file.mode);
    return hasBothEnds && fd > firstOfNode ? 'ignore' : fd;
  });
}

function describe(fd: number): Descriptor | null {
  const path = `/proc/self/fd/${fd}`;
  try {
    return { target: readlinkSync(path), mode: lstatSync(path).mode };
  } catch {
    return null;
  }
}
