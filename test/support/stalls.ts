// On a busy machine, any process may stall for 2 s. These values outlast that.

/** For a lease that must last while it is renewed, and whose end the test then waits for. */
export const SHORT_TTL_MS = 4_000;

/** For a time-out that must fire in one step of a test, and in no other. */
export const SHORT_TIMEOUT_MS = 2_500;

/** Settings for nodes whose leader must stay. One that ends is still replaced at once, because its connections close. */
export const STEADY_LEADER = { LATCHKEY_ELECTION_TIMEOUT_MS: '2400' };

/** Options for a client whose session and calls must outlast a restart of its nodes. */
export const PATIENT_CLIENT = { sessionTtlMs: 120_000, requestTimeoutMs: 60_000 };
