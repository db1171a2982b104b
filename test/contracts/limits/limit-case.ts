import type { ErrorCode } from '@latchkey/contracts';
import type { Probe } from './fronts.js';
import type { Target } from './target.js';

export const KIB = 1024;
export const MIB = 1024 * KIB;
export const DAY_MS = 86_400_000;

/** `name` is new for each request. */
export type Scene = { readonly name: string; readonly lease: string };

export type LimitCase = {
  /** The scope of a row of docs/reference/limits.md or overload.md, and the start of its limit. */
  readonly row: string;
  readonly code: ErrorCode;
  /** As the row and the error's message give it. */
  readonly limit: number;
  /** The accepted and the refused size. Default: the limit, and one more. */
  readonly sizes?: readonly [accepted: number, refused: number];
  /** Runs before the requests of each size. */
  readonly arrange?: (size: number, target: Target) => Promise<unknown>;
  readonly probes: (size: number, scene: Scene) => Probe | readonly Probe[];
};

/** For a limit that is no matter of one request's size. */
export type Scenario = readonly [row: string, run: (target: Target) => Promise<void>];

export const invalid = (row: string, limit: number, probes: LimitCase['probes']): LimitCase => ({
  row,
  code: 'INVALID_ARGUMENT',
  limit,
  probes,
});

export const tooLarge = (...parts: Parameters<typeof invalid>): LimitCase => ({
  ...invalid(...parts),
  code: 'TOO_LARGE',
});

export const atLeast = (...parts: Parameters<typeof invalid>): LimitCase => ({
  ...invalid(...parts),
  sizes: [parts[1], parts[1] - 1],
});
