/** The CLI's exit codes. They are stable, because scripts depend on them (docs/reference/commands.md). */
export const EXIT_CODE = {
  ok: 0,
  /** Anything that has no number of its own. */
  failure: 1,
  /** Wrong arguments, a wrong setting or cluster file, or a request that a node refuses as wrong; nothing was changed. */
  usage: 2,
  /** No node answered, or none knows a leader. */
  unavailable: 3,
  /** Key, lease or lock not found; lock held by someone else; the wait for it ended. */
  notFoundOrHeld: 4,
  /** A condition on a revision did not hold. */
  conditionFailed: 5,
  /** The lock or the leadership was lost while it was in use. */
  lost: 6,
  /** The write may or may not have happened. */
  outcomeUnknown: 7,
  /** The token or certificate is missing, unknown, expired or revoked. */
  unauthenticated: 8,
  /** No role of the caller permits the request. */
  permissionDenied: 9,
  /** A write of settings was refused, a check or roll-out was aborted, or a plan was not accepted; nothing was stored. */
  aborted: 10,
  /** The change is stored, but an instance does not use it. */
  notAccepted: 11,
  /** `config plan --exit-code`: the file differs from the stored settings. */
  drift: 12,
  /** `lock`: the command exists but cannot be run. */
  notExecutable: 126,
  /** `lock`: there is no such command. */
  commandNotFound: 127,
} as const;

export type ExitCode = (typeof EXIT_CODE)[keyof typeof EXIT_CODE];

/** A shell reports a command that died of signal n as 128 + n. */
export const SIGNAL_EXIT_BASE = 128;

export const EXIT_CODE_HELP = `
Exit codes:
  0  success                      5  revision mismatch
  1  failure                      6  the lock or leadership was lost
  2  invalid argument or setting  7  outcome unknown: the write may have happened
  3  cluster unavailable          8  missing or invalid credentials
  4  not found, or lock held      9  permission denied
  10 not accepted, nothing stored 11 stored, but not accepted by every instance
  12 "config plan --exit-code": the file differs from the stored settings
     (with a folder, 11 if nothing differs but an instance rejects the settings)
  "lock" and "once" exit with the status of their command (128+n after signal n, 126/127 when it cannot be run).`;
