import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { TestAuthority, tlsVariables } from '../../support/certificates.js';
import { ProcessCluster, type StorageKind } from '../cluster/process-cluster.js';
import { Caller } from './caller.js';
import type { LimitCase } from './limit-case.js';

/** The chart's heap limit and the default quota. */
const SETTINGS = {
  NODE_OPTIONS: '--max-old-space-size=768',
  LATCHKEY_QUOTA_BYTES: String(256 * 2 ** 20),
  BENCH_MEASURE_BLOCKS: '1',
};
const RESET_PEAK_RSS = '5';
const MEMORY_SAMPLE_MS = 20;
/** Checkpoints and compactions start shortly after the write that causes them. */
const AFTERMATH_MS = 1_000;

export type Measurement = {
  /** The longest turn of the event loop of any node, in CPU time. */
  readonly blockMs: number;
  /** Of any node together with its child processes. */
  readonly peakMib: number;
  /** The same without the pages of mapped files, such as LMDB's, which the kernel drops at a memory limit. */
  readonly anonymousMib: number;
  readonly elapsedMs: number;
  readonly elections: number;
};

/** @throws Error if the case gets an unexpected response, does not use what it declares, or a node exits */
export async function measureCase(limitCase: LimitCase, size: number, storage: StorageKind): Promise<Measurement> {
  const authority = limitCase.hasTls === true ? await TestAuthority.create() : null;
  using _certificates = { [Symbol.dispose]: () => authority?.remove() };
  const tls = authority === null ? {} : tlsVariables('CLIENT', await authority.node(), 'optional');
  await using cluster = await ProcessCluster.start({
    storage,
    settings: { ...SETTINGS, ...tls, ...limitCase.settings },
  });
  const leader = await cluster.leader();
  using caller = new Caller(cluster.url(leader));
  caller.token = limitCase.settings?.['LATCHKEY_BOOTSTRAP_TOKEN'];
  const run = await limitCase.prepare({ cluster, caller }, size);
  const before = await cluster.settled();
  const members = cluster.ids.map((id) => cluster.member(id));
  using memory = watchMemory(members.map(({ pid }) => pid ?? 0));
  for (const member of members) member.beginWindow();
  caller.used.clear();

  const startMs = performance.now();
  await run();
  const elapsedMs = performance.now() - startMs;
  const after = await cluster.settled();
  await pause(AFTERMATH_MS);

  const [ended] = cluster.takeUnaskedEnds();
  if (ended !== undefined) throw new Error(`${ended.id} exited with ${ended.signal ?? ended.code}`);
  const unused = limitCase.drives.filter((operation) => !caller.used.has(operation));
  if (unused.length > 0) throw new Error(`the case did not use ${unused.join(', ')}`);
  const reports = await Promise.all(members.map((member) => member.report()));
  return {
    blockMs: Math.max(...reports.map(({ longestBlockMs }) => longestBlockMs)),
    peakMib: memory.peakKib() / 1_024,
    anonymousMib: memory.anonymousKib() / 1_024,
    elapsedMs,
    elections: (after[0]?.term ?? 0) - (before[0]?.term ?? 0),
  };
}

/** The kernel records the peak of one process only, so the sum with its children is sampled. */
function watchMemory(pids: readonly number[]): Disposable & { peakKib(): number; anonymousKib(): number } {
  let peakKib = 0;
  let anonymousKib = 0;
  for (const pid of pids) writeFileSync(`/proc/${pid}/clear_refs`, RESET_PEAK_RSS);
  const timer = setInterval(() => {
    for (const pid of pids) {
      const family = [pid, ...(readProc(`${pid}/task/${pid}/children`).match(/\d+/g) ?? [])];
      const sumKib = (field: string): number =>
        family.reduce((sum: number, each) => sum + kibOf(Number(each), field), 0);
      peakKib = Math.max(peakKib, sumKib('VmRSS'));
      anonymousKib = Math.max(anonymousKib, sumKib('RssAnon'));
    }
  }, MEMORY_SAMPLE_MS);
  return {
    peakKib: () => Math.max(peakKib, ...pids.map((pid) => kibOf(pid, 'VmHWM'))),
    anonymousKib: () => anonymousKib,
    [Symbol.dispose]: () => clearInterval(timer),
  };
}

const kibOf = (pid: number, field: string): number =>
  Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(readProc(`${pid}/status`))?.[1] ?? 0);

function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    // The process has just exited.
    return '';
  }
}
