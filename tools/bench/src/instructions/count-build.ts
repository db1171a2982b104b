import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { requireProgram } from '../../../../test/support/installed-program.js';
import { readDump, readPerfMap } from './callgrind-dump.js';
import type { Costs } from './costs.js';
import type { WindowReport } from './counted/window.js';

const CALLGRIND_FLAGS = [
  '--quiet',
  '--tool=callgrind',
  '--instr-atstart=no',
  '--dump-before=uv_os_getpriority',
  '--callgrind-out-file=callgrind.out',
  '--dump-instr=yes',
  '--dump-line=no',
  '--compress-pos=no',
  '--compress-strings=no',
];
const NODE_FLAGS = [
  '--predictable',
  '--hash-seed=1',
  '--random-seed=1',
  // With room for all windows, so that no collection runs in one.
  '--min-semi-space-size=512',
  '--max-semi-space-size=512',
  '--initial-old-space-size=1024',
  '--no-incremental-marking',
  '--expose-gc',
  // Straight to the best compiler, and early, because Valgrind makes a warm-up slow.
  '--no-sparkplug',
  '--no-maglev',
  '--invocation-count-for-turbofan=400',
  '--minimum-invocations-after-ic-update=100',
  // Each of its decisions discards optimized code.
  '--no-allocation-site-pretenuring',
  // A copy of the built-in functions would have no symbols.
  '--no-short-builtin-calls',
];

export type Count = WindowReport & { readonly instructions: Costs };

/**
 * Runs a program of `counted/` under Callgrind, and leaves the dumps in the checkout's `dist/instructions`.
 * @param folder a checkout in which `npm run build` has run
 */
export async function countBuild(folder: string, program: string, args: readonly string[]): Promise<readonly Count[]> {
  const entry = resolve(folder, `dist/bench/tools/bench/src/instructions/counted/${program}.js`);
  if (!existsSync(entry)) throw new Error(`${entry} is missing: run "npm run build" in a checkout of 0.4 or later`);
  const cwd = resolve(folder, 'dist/instructions');
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd);
  const valgrind = requireProgram('valgrind');
  const nodeArgs = [...NODE_FLAGS, entry, ...args];
  const { stdout } = await promisify(execFile)(process.execPath, nodeArgs, { cwd, env: {}, maxBuffer: Infinity });
  const reports = JSON.parse(stdout) as readonly WindowReport[];
  const running = promisify(execFile)(
    valgrind,
    [...CALLGRIND_FLAGS, process.execPath, '--perf-basic-prof', ...nodeArgs],
    {
      cwd,
      env: { PATH: process.env['PATH'], CALLGRIND: 'true' },
    },
  );
  const mapFile = `/tmp/perf-${running.child.pid}.map`;
  using _map = { [Symbol.dispose]: () => rmSync(mapFile, { force: true }) };
  await running;
  const map = readFileSync(mapFile, 'utf8');
  const nameOf = readPerfMap(map);
  // The dumps with odd numbers hold what ran between the windows.
  const dumpOf = (at: number): string => readFileSync(join(cwd, `callgrind.out.${2 * at + 2}`), 'utf8');
  const counts = reports.map((report, at) => ({ ...report, instructions: readDump(dumpOf(at), nameOf) }));
  writeFileSync(join(cwd, 'perf.map'), map);
  writeFileSync(join(cwd, 'counts.json'), JSON.stringify(counts));
  return counts;
}
