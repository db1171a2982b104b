import { readFileSync } from 'node:fs';
import type { ProbeQuestion, ProbeReport } from './node-probe-messages.js';

/*
 * Loaded into each measured node with `--import`, beside the unchanged server: answers the test's questions by the
 * process's own channel, and ends the node when the test has gone, however it went.
 */

const SAMPLE_MS = Number(process.env['BENCH_SAMPLE_MS'] ?? 10);
const NANOSECONDS_PER_MS = 1e6;

let longestBlockMs = 0;
let lastCpuMs = Infinity;
if (process.env['BENCH_MEASURE_BLOCKS'] !== undefined) setInterval(sampleCpu, SAMPLE_MS).unref();

function sampleCpu(): void {
  const cpuMs = Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'utf8'), 10) / NANOSECONDS_PER_MS;
  longestBlockMs = Math.max(longestBlockMs, cpuMs - lastCpuMs);
  lastCpuMs = cpuMs;
}

process.on('message', (question: ProbeQuestion) => {
  // After the next sample, which ends the block that may have just run.
  if (question.type === 'report') return void setTimeout(() => process.send?.(report()), 2 * SAMPLE_MS);
  longestBlockMs = 0;
});
process.on('disconnect', () => process.exit(1));
// Neither the channel nor the sampling keeps a node from ending that was told to stop.
process.channel?.unref();

function report(): ProbeReport {
  return { longestBlockMs, residentBytes: process.memoryUsage.rss() };
}
