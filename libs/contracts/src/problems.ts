export const PROBLEM_KINDS = ['lock', 'election', 'once', 'setting', 'job', 'partitions'] as const;
export type ProblemKind = (typeof PROBLEM_KINDS)[number];

/** How long a lock may grant nothing, and an instance may stay behind its settings, before that is a problem. */
export const PROBLEM_AFTER_MS = 60_000;

/** How often a client repeats the report of a function that outlives its leadership, or of a `runOnce` that goes on. */
export const UNRETURNED_REPORT_MS = 10_000;

/** Something that keeps an application from working. Applications chose parts of each text. */
export type Problem = {
  readonly kind: ProblemKind;
  /** The lock, election, task of `runOnce`, namespace, job or partition group. */
  readonly name: string;
  readonly cause: string;
  /** A line for each holder, each reason that instances give, or each further fault. */
  readonly details: readonly string[];
  /** Ends the problem. If there is a `remedy`, it only shows more. */
  readonly command: string;
  /** What a person must do, if no command ends the problem. */
  readonly remedy?: string;
};

export type ProblemList = {
  readonly problems: readonly Problem[];
  /** If false, there may be further problems. */
  readonly complete: boolean;
  /** Why the list is incomplete. */
  readonly gaps: readonly string[];
  /** The problems whose names the caller may not read. */
  readonly hiddenCount: number;
};
