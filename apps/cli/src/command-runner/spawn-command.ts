import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';

/** On Windows, `npm` and its like are `.cmd` files, which only `cmd.exe` can run. cross-spawn finds them and quotes the arguments. */
export const spawnCommand: (command: string, args: readonly string[], options: SpawnOptions) => ChildProcess =
  process.platform === 'win32' ? (await import('cross-spawn')).spawn : spawn;
