/** By series of test/raft/simulation/series.ts: the mutants that it must kill, each with the report that it must give. */
const VIOLATIONS = {
  sole: {
    'sole-voter-trusts-itself': /freshReads is broken/,
    'sole-voter-renews-unconfirmed': /leaseLifetime is broken/,
    'claim-not-awaited': /(freshReads|leaseLifetime) is broken/,
    'older-plug-in-not-asked': /(freshReads|leaseLifetime) is broken/,
  },
  soleWithLearners: {
    'learner-replaces-the-store': /(freshReads|leaseLifetime) is broken/,
  },
  fleet: {
    'every-instance-a-canary': /candidateExposure is broken/,
    'abort-not-signalled': /canaryReturn is broken/,
    'promotion-skips-deletions': /atomicPromotion is broken/,
    'new-leader-leaves-rollouts': /rolloutEnds is broken/,
    'plan-aborts-a-rollout': /harmlessPlans is broken/,
    'bake-skipped': /is broken/,
    'promotion-replaces-a-write': /is broken/,
    'plan-is-promoted': /is broken/,
    'plan-waits-for-the-silent': /is broken/,
    'revoked-author-promoted': /is broken/,
  },
  partitions: {
    'partition-released-while-draining': /partitionExclusion is broken/,
    'partition-save-not-fenced': /freshCheckpoints is broken\n.*was stored while/,
    'retry-from-the-first-checkpoint': /freshCheckpoints is broken\n.*starts from/,
    'shares-differ-by-two': /the partitions did not settle.*the shares/,
  },
  nightly: {
    'deploy-uses-an-attempt': /allowedStarts is broken\n.*is attempt/,
    'stop-not-stored': /trueOutcomes is broken\n.*shows as crashed/,
    'hung-run-ends-the-schedule': /owedRuns is broken/,
    'running-hides-failures': /trueProblems is broken\n.*but as running/,
    'last-success-forgotten': /trueProblems is broken\nthe last success/,
    'dropped-night-not-shown': /everyPeriod is broken\n.*neither a run nor a miss/,
    'every-change-is-a-miss': /everyPeriod is broken\n.*wrongly/,
    'orphaned-run-not-resumed': /owedRuns is broken\nthe rest of/,
    'pause-ignored': /obeyedControls is broken\n.*during a pause/,
    'paused-job-takes-its-lock': /idleJobs is broken/,
    'request-kept': /allowedStarts is broken/,
    'rerun-starts-over': /jobCheckpoints is broken\n.*starts from/,
    'once-not-checked-under-the-lock': /oneSuccess is broken\n.*has succeeded/,
    'once-recorded-without-the-lock': /oneSuccess is broken\n.*without its lock/,
    'once-runs-without-the-lock': /runExclusion is broken/,
  },
  frequent: {
    'closed-pool-fails-the-run': /trueOutcomes is broken\n.*shows as failed/,
    'partition-save-not-fenced': /jobCheckpoints is broken\n.*was stored while/,
    'save-fails-in-an-outage': /trueOutcomes is broken/,
    'timeout-frees-the-lock': /(trueOutcomes|runExclusion) is broken/,
  },
  periods: {
    'retry-count-forgotten': /allowedStarts is broken/,
    'retry-without-delay': /allowedStarts is broken/,
    'retry-not-noticed': /owedRuns is broken/,
    'retry-alerts': /trueProblems is broken/,
    'backlog-newest-first': /keptPeriods is broken/,
    'success-hides-a-period': /keptPeriods is broken/,
    'interval-from-the-start': /(allowedStarts|everyPeriod|owedRuns|trueProblems) is broken/,
  },
  incidents: {
    'claim-from-any-owner': /neededTakeovers is broken/,
    'takeover-shortens-leases': /leaseLifetime is broken/,
    'silent-owner-kept': /promptTakeover is broken/,
    'ended-session-awaited': /promptTakeover is broken/,
    'load-taken-for-a-hang': /neededTakeovers is broken/,
    'outage-held-against-the-owner': /neededTakeovers is broken/,
    'replaced-node-not-stopped': /oneServes is broken/,
  },
  noNetwork: {
    'unlinked-process-blocks-a-deploy': /promptTakeover is broken/,
  },
  overlappingIncidents: {
    'sole-voter-trusts-itself': /freshReads is broken/,
    'sole-voter-renews-unconfirmed': /leaseLifetime is broken/,
  },
  hazards: {
    'stranger-claims-without-clients': /neededTakeovers is broken/,
    'stranger-displaces-a-pair': /harmlessTakeover is broken/,
    'unfit-process-is-ready': /harmlessTakeover is broken/,
    'unfit-process-wins-a-takeover': /harmlessTakeover is broken/,
    'unfit-owner-kept': /harmlessTakeover is broken/,
    'only-copy-replaced': /harmlessTakeover is broken/,
    'former-state-discarded': /harmlessTakeover is broken/,
  },
  hazardsOfOneProcess: {
    'unlinked-processes-fight': /neededTakeovers is broken/,
    'claim-not-taken-back': /unnoticedTakeover is broken/,
  },
  repeatedIncident: {
    'cut-off-owner-keeps-clients': /promptTakeover is broken/,
    'slow-database-taken-for-a-hang': /neededTakeovers is broken/,
  },
  slowDatabase: {
    'confirmations-take-turns': /unnoticedTakeover is broken/,
    'slow-vote-repeated': /promptTakeover is broken/,
    'slow-views-never-count': /promptTakeover is broken/,
  },
  pooled: {
    'pooled-owner-awaited': /promptTakeover is broken/,
    'pooled-process-never-leaves': /oneServes is broken/,
  },
  overlappingLargeStore: {
    'early-renewal-unconfirmed': /earlyRenewal is broken/,
    'early-renewal-ignores-the-tail': /earlyRenewal is broken/,
    'early-renewal-of-an-expired-lease': /earlyRenewal is broken/,
    'early-renewal-of-a-revoked-lease': /earlyRenewal is broken/,
  },
  largeStore: {
    'renewals-wait-for-the-load': /unnoticedTakeover is broken/,
  },
  timedLocksInLargeStore: {
    'early-extension-of-a-released-hold': /earlyRenewal is broken/,
    'early-extension-by-any-ttl': /earlyRenewal is broken/,
  },
  timedLocks: {
    'failover-hastens-holds': /holdLasts is broken/,
    'hold-signal-late': /lockBelief is broken/,
    'hold-release-ignored': /holdIds is broken/,
    'hold-starts-while-waiting': /freeWaiting is broken/,
    'doubtful-hold-kept': /liveness is broken/,
  },
};

export const SEARCHES = Object.entries(VIOLATIONS).flatMap(([series, violations]) =>
  Object.entries(violations).map(([id, violation]) => ({ id, series, violation })),
);
