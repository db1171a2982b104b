import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

export type ProcessEntry = {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** Null where the system does not report it. */
  readonly session: number | null;
  /** In the system's own unit. Tells a process from a later one with the same pid. */
  readonly startTime: number;
  readonly isStopped: boolean;
};

/** Lists live processes, without zombies. Empty on Windows. */
export function listProcesses(): readonly ProcessEntry[] {
  if (process.platform === 'win32') return [];
  if (!existsSync('/proc/self/stat')) return listWithPs();
  return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? readStat(Number(name)) : []));
}

/** Whether the process was started with this environment variable. False where that cannot be read. */
export function hasVariable(pid: number, name: string): boolean {
  return readProc(pid, 'environ').includes(`${name}=`);
}

function readStat(pid: number): readonly ProcessEntry[] {
  const stat = readProc(pid, 'stat');
  // See proc(5). The command name before these fields may contain spaces and parentheses.
  const {
    0: state,
    1: parent,
    2: group,
    3: session,
    17: threads,
    19: startTime,
  } = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  // A process whose main thread has exited shows as a zombie while its other threads run.
  if (startTime === undefined || (state === 'Z' && Number(threads) <= 1)) return [];
  return [
    {
      pid,
      parent: Number(parent),
      group: Number(group),
      session: Number(session),
      startTime: Number(startTime),
      isStopped: state === 'T',
    },
  ];
}

function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1');
  } catch {
    // The process has exited, or belongs to another user.
    return '';
  }
}

/** For systems without /proc, such as macOS. */
function listWithPs(): readonly ProcessEntry[] {
  const columns = ['pid', 'ppid', 'pgid', 'state', 'lstart'].flatMap((name) => ['-o', `${name}=`]);
  const ps = spawnSync('/bin/ps', ['-A', ...columns], { encoding: 'utf8', env: { LC_ALL: 'C' } });
  // Ctrl-C also reaches ps, and a partial list would look as if the command had exited.
  if (ps.error === undefined && ps.signal !== null) return listWithPs();
  return (ps.stdout ?? '').split('\n').flatMap((line) => {
    const [pid, parent, group, state, ...start] = line.trim().split(/\s+/);
    if (state === undefined || state.startsWith('Z')) return [];
    return [
      {
        pid: Number(pid),
        parent: Number(parent),
        group: Number(group),
        session: null,
        startTime: Date.parse(start.join(' ')),
        isStopped: state.startsWith('T'),
      },
    ];
  });
}
