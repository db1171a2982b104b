import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, readlinkSync } from 'node:fs';
import { type, uptime } from 'node:os';

/** What the system says about a process that is not our child. */
export type ProcessDescription = {
  /** The program's file name, which the system may shorten. */
  readonly name: string;
  readonly commandLine: string;
  /** By the wall clock, to about a second. */
  readonly startedAtMs: number;
  /** Null where the system does not report it. */
  readonly workingDirectory: string | null;
};

/** Positions in /proc/<pid>/stat behind the command name, which may itself contain spaces and brackets. */
const STATE_FIELD = 0;
const START_TIME_FIELD = 19;
const TICK_MS = 10;
/** `ps` prints times in its caller's language and zone. */
const FIXED_FORMAT = { LC_ALL: 'C', TZ: 'UTC0' };
/** In the C locale, `ps` masks the non-ASCII characters of a path. */
const UTF_8 = { LC_ALL: type() === 'Darwin' ? 'en_US.UTF-8' : 'C.UTF-8' };

export const hasProc = (): boolean => process.platform === 'linux' && existsSync('/proc/self/stat');

/** Null if the process has ended, or the system does not say. */
export function describeProcess(pid: number): ProcessDescription | null {
  if (hasProc()) return describeFromProc(pid);
  const [name, start, commandLine] =
    process.platform === 'win32'
      ? askWindows(pid)
      : [ps(pid, ['ucomm']), ps(pid, ['lstart']), ps(pid, ['args'], UTF_8)];
  const startedAtMs = Date.parse(`${start} UTC`);
  if (!name || Number.isNaN(startedAtMs)) return null;
  return { name, commandLine: commandLine ?? '', startedAtMs, workingDirectory: null };
}

function describeFromProc(pid: number): ProcessDescription | null {
  const ticks = startTicksOf(pid);
  const name = readProc(`${pid}/comm`);
  if (ticks === null || name === null) return null;
  return {
    name,
    commandLine: readProc(`${pid}/cmdline`)?.replaceAll('\0', ' ').trim() ?? '',
    startedAtMs: Date.now() - uptime() * 1_000 + Number(ticks) * TICK_MS,
    // Root may not read it in a container without CAP_SYS_PTRACE.
    workingDirectory: orNull(() => readlinkSync(`/proc/${pid}/cwd`)),
  };
}

function askWindows(pid: number): readonly string[] {
  const fields = `$_.Name; $_.CreationDate.ToUniversalTime().ToString('s').Replace('T', ' '); $_.CommandLine`;
  const script = `Get-CimInstance Win32_Process -Filter 'ProcessId=${pid}' | ForEach-Object { ${fields} }`;
  return powerShell(script)?.split(/\r?\n/) ?? [];
}

/** Clock ticks since the boot. Null for a process that has ended, even if its parent has not waited for it yet. */
export function startTicksOf(pid: number): string | null {
  const stat = readProc(`${pid}/stat`) ?? '';
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields[STATE_FIELD] === 'Z' ? null : (fields[START_TIME_FIELD] ?? null);
}

export const readProc = (path: string): string | null => orNull(() => readFileSync(`/proc/${path}`, 'utf8').trim());

export function ps(pid: number, columns: readonly string[], format: NodeJS.ProcessEnv = FIXED_FORMAT): string | null {
  // An option for each column: POSIX lets `ps` take all that follows a `=` for the heading.
  const options = columns.flatMap((column) => ['-o', `${column}=`]);
  return outputOf('ps', ['-ww', ...options, '-p', String(pid)], { ...process.env, ...format });
}

export const powerShell = (script: string): string | null =>
  outputOf('powershell.exe', ['-NoProfile', '-NonInteractive', '-Command', script], process.env);

const outputOf = (file: string, args: readonly string[], env: NodeJS.ProcessEnv): string | null =>
  orNull(() => execFileSync(file, args, { encoding: 'utf8', stdio: 'pipe', windowsHide: true, env }).trim() || null);

function orNull(read: () => string | null): string | null {
  try {
    return read();
  } catch {
    return null;
  }
}
