import { summarize } from '../../../../test/support/measuring/statistics.js';
import {
  handoff,
  linearizableGet,
  lockedRun,
  lockPair,
  loop,
  put,
  watchFanOut,
  type Throughput,
} from '../../../../test/support/measuring/workloads.js';
import { BuildUnderTest, type Build } from './build-under-test.js';

const LOADS = { put, get: linearizableGet, lock: lockPair, run: lockedRun, handoff, watch: watchFanOut };
type LoadName = keyof typeof LOADS;
/** Long, because with little to do a node's code is compiled late. */
const WARM_UP_MS = 10_000;
const TIMES_WIDTH = '× 1.00 (0.90 to 1.10)'.length;

export const LOAD_NAMES: readonly LoadName[] = ['put', 'get', 'lock', 'run', 'handoff', 'watch'];

export type BuildsOptions = {
  readonly only: readonly LoadName[];
  readonly inFlight: readonly number[];
  readonly seconds: number;
  readonly rounds: number;
  readonly warmUpMs?: number;
  /** Each call in flight has a client of its own. */
  readonly fleet?: boolean;
};

/**
 * The same load for clusters of several builds in short turns, because a build is up to twice as slow in another hour,
 * and a fifth slower some minutes later. The clusters that wait cost what idling costs, each of them the same.
 * @param wanted the others are compared with the first
 */
export async function measureBuilds(wanted: readonly Build[], options: BuildsOptions): Promise<void> {
  const builds: BuildUnderTest[] = [];
  try {
    // One after the other: nodes that start at the same time would take the processors from each other.
    for (const build of wanted) builds.push(await BuildUnderTest.start(build));
    console.log(`operations per second, median of ${options.rounds} turns of ${options.seconds} s`);
    for (const name of options.only) {
      for (const inFlight of options.inFlight) {
        console.log(`\n${name}, ${inFlight} in flight`);
        const rates = await ratesInTurns(builds, { ...options, name, inFlight });
        for (const [at, build] of builds.entries()) console.log(`  ${described(rates, at)}  ${build.name}`);
      }
    }
  } finally {
    for (const build of builds) await build[Symbol.asyncDispose]();
  }
}

/** For each build, the operations per second of each of its turns. */
async function ratesInTurns(
  builds: readonly BuildUnderTest[],
  load: Omit<BuildsOptions, 'inFlight'> & { readonly name: LoadName; readonly inFlight: number },
): Promise<readonly (readonly number[])[]> {
  const turn = async (build: BuildUnderTest, durationMs: number): Promise<Throughput> => {
    const clients = load.fleet === true ? await build.fleet(load.inFlight) : [build.client];
    const calls = clients.map((client) => LOADS[load.name](client));
    return loop({ inFlight: load.inFlight, durationMs }, async (position, worker) =>
      calls[worker % calls.length]?.(position),
    );
  };
  for (const build of builds) await turn(build, load.warmUpMs ?? WARM_UP_MS);
  return inTurns(builds, load.rounds, async (build) => (await turn(build, load.seconds * 1_000)).perSecond);
}

/** For each subject, the results of its turns. They run there and back, so that no subject always follows the same one. */
export async function inTurns<Subject, Result>(
  subjects: readonly Subject[],
  rounds: number,
  turn: (subject: Subject) => Promise<Result>,
): Promise<readonly (readonly Result[])[]> {
  const results = subjects.map((): Result[] => []);
  const turns = [...subjects.entries()];
  for (let round = 0; round < rounds; round += 1)
    for (const [at, subject] of round % 2 === 0 ? turns : turns.toReversed()) results[at]?.push(await turn(subject));
  return results;
}

/** The median rate of one subject, and its ratio to that of the first. */
function described(rates: readonly (readonly number[])[], at: number): string {
  const [first = [], own = []] = [rates[0], rates[at]];
  const perSecond = summarize(own).p50.toFixed(0).padStart(7);
  if (at === 0) return `${perSecond} ${''.padEnd(TIMES_WIDTH)}`;
  const times = summarize(own.map((rate, round) => rate / (first[round] ?? Number.NaN)));
  return `${perSecond} ${`× ${times.p50.toFixed(2)} (${times.min.toFixed(2)} to ${times.max.toFixed(2)})`.padEnd(TIMES_WIDTH)}`;
}
