import { readFileSync } from 'node:fs';

declare module 'vitest' {
  interface TaskMeta {
    /** The CPU time of a test file, with that of the programs that it ran. */
    cpuSeconds?: number;
  }
}

/** Linux reports times in these units, whatever its timer runs at. */
const TICKS_PER_SECOND = 100;

/** The CPU time of this process. On Linux, it includes the child processes that have ended. */
export function cpuSeconds(): number {
  if (process.platform !== 'linux') {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  }
  // Fields 14 to 17 of proc_pid_stat(5). Field 2 is the program's name in parentheses, which may contain spaces.
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const ticks = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11, 15);
  return ticks.reduce((sum, each) => sum + Number(each), 0) / TICKS_PER_SECOND;
}
