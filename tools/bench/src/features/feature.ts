import { summarize } from '../../../../test/support/measuring/statistics.js';
import type { Scene } from './scene.js';

export const INTERFACES = { sdk: 'SDK', nest: 'Nest', http: 'HTTP', cli: 'CLI', dashboard: 'Dashboard' } as const;
export type Interface = keyof typeof INTERFACES;

/** One timed use of a feature. */
type Call = (turn: Turn) => Promise<unknown>;

export type Turn = {
  /** Differs in each call, for a write that must change something. */
  readonly number: number;
  /** Restarts the clock, so that what came before is not timed. */
  readonly start: () => void;
};

export type Calls = Partial<Record<Interface, Call>> & {
  /** Runs before each call, and is not timed. */
  readonly before?: Call;
  /** Text that each result must contain, so that a short or empty one cannot pass for a fast one. */
  readonly expected?: string;
};

/** A row of the table. `#` in its label stands for the size. */
export type Feature = readonly [
  name: string,
  label: string,
  usualSize: number,
  prepare: (scene: Scene) => Promise<Calls>,
];

/** A cell gets three calls and 100 ms, but no further call after 600 ms. That bounds the run on a slow machine. */
const CELL = { calls: 3, minMs: 100, maxMs: 600 };
let turnCount = 0;

/** The median time of one interface's call, in milliseconds. */
export async function timeCalls(scene: Scene, calls: Calls, call: Call): Promise<number> {
  const timeOne = async (): Promise<number> => {
    let sinceMs = 0;
    const turn: Turn = { number: ++turnCount, start: () => void (sinceMs = performance.now()) };
    await calls.before?.(turn);
    return scene.cleanedUp(async () => {
      turn.start();
      const result = await call(turn);
      const ms = performance.now() - sinceMs;
      if (calls.expected !== undefined && !JSON.stringify(result).includes(calls.expected))
        throw new Error(`the result lacks ${calls.expected}: ${JSON.stringify(result).slice(0, 200)}`);
      return ms;
    });
  };
  const times: number[] = [];
  const startMs = performance.now();
  do times.push(await timeOne());
  while (performance.now() - startMs < (times.length < CELL.calls ? CELL.maxMs : CELL.minMs));
  return summarize(times).p50;
}
