import { readFileSync } from 'node:fs';
import type { Program } from './launcher/program.js';

/** Linux counts CPU time in ticks of this length. */
const TICK_MS = 10;
/** Unused time is kept for one period, as under a container's CPU limit. */
const PERIOD_MS = 100;

/** The CPU time of all threads of a running program. Linux only. */
export function cpuMsOf({ child }: Program): number {
  const stat = readFileSync(`/proc/${child.pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

/** Emulates a CPU limit without privileges: pauses the program whenever it has used more than `cores`. */
export function throttle(program: Program, cores: number): Disposable {
  let [usedMs, atMs, creditMs] = [cpuMsOf(program), performance.now(), 0];
  const timer = setInterval(() => {
    if (!program.runs) return;
    const [nowUsedMs, nowMs] = [cpuMsOf(program), performance.now()];
    creditMs = Math.min(cores * PERIOD_MS, creditMs + cores * (nowMs - atMs) - (nowUsedMs - usedMs));
    [usedMs, atMs] = [nowUsedMs, nowMs];
    program.child.kill(creditMs < 0 ? 'SIGSTOP' : 'SIGCONT');
  }, TICK_MS / 2);
  return {
    [Symbol.dispose]: () => {
      clearInterval(timer);
      program.child.kill('SIGCONT');
    },
  };
}
