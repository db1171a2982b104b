import type { RequestOf, RolloutAssignment } from '@latchkey/contracts';

export type ReaderReport = Omit<RequestOf<'configReport'>, 'lease' | 'reader'>;

/** The changes of one roll-out. */
export type Candidate = Pick<RolloutAssignment, 'id' | 'namespace' | 'changes'> & {
  /** The question of a plain write, which needs only the verdict and the slips. */
  readonly wantsDeclared?: boolean | undefined;
  readonly otherLayers?: RolloutAssignment['otherLayers'];
};

/** A candidate for which this instance is a canary. */
export interface CanaryCandidate extends Candidate {
  /** False once it has failed here, or the roll-out no longer assigns it. */
  readonly isActive: boolean;
  /** Reads the assignments again. Every candidate that has ended by now is released or dropped before this resolves. */
  confirm(): Promise<void>;
  /** Aborts the roll-out, and drops the candidate from all readers. */
  fail(verdict: 'rejected' | 'applyFailed' | 'unhealthy', reason: string): void;
}

/** What a candidate does to one live object. The paths are within the namespace. */
export type Findings = {
  /** The path of the live object. */
  readonly path: string;
  readonly isAffected: boolean;
  readonly unused: readonly string[];
  /** Paths that the validator knows, and of which an unused one may be a slip. */
  readonly declared?: readonly string[];
  readonly defaulted: readonly string[];
  /** If the candidate spans namespaces: the keys that it writes in this live object's. */
  readonly written?: ReadonlySet<string>;
};

export type Validation =
  | { readonly reason: string }
  | {
      readonly reason: null;
      /** Whether the candidate changes the reader's settings, even if the validated value stays the same. */
      readonly isAffected: boolean;
      /** Runs the validator some more times, until the signal aborts. */
      readonly findings: (signal: AbortSignal) => Promise<Findings>;
    };

/** How a reader takes part in roll-outs. A reason is free of secrets, and within the limit. */
export interface RolloutParticipant {
  /**
   * Validates the candidate without using it.
   * @throws the errors of an outage
   */
  check(candidate: Candidate): Promise<Validation>;
  /** Resolves when the candidate is in use, or never will be. */
  adopt(candidate: CanaryCandidate): Promise<void>;
  /** The roll-out has ended. The reader catches up before it leaves the candidate, which may have been promoted. */
  release(candidate: CanaryCandidate): void;
  /** Leaves the candidate without asking the cluster. */
  drop(candidate: CanaryCandidate): void;
  /** Like `drop`, for all candidates, including the released ones. */
  dropAll(): void;
  /** Returns why the instance is unhealthy, or null. */
  health(): Promise<string | null>;
}

/** One `live` object, as the cluster knows it. */
export type Reader = {
  readonly report: () => ReaderReport;
  readonly participant: RolloutParticipant;
  /** The client is closing. */
  readonly close: () => void;
};
