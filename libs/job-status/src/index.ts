export { despiteCompaction, readablePrefixes, type KeyRecord, type RangeReader } from './key-reader.js';
export {
  clusterProblemsOf,
  readGroup,
  readGroups,
  type GroupOptions,
  type GroupStatus,
  type MemberStatus,
  type PartitionStatus,
} from './group-status.js';
export { movePartition, type MoveOptions, type MoveResult } from './move-partition.js';
export { isOnlySlow, repairOfGroup, repairOfJob, type Repair } from './repairs.js';
export { ControlError, requesterOf } from './control-store.js';
export type { ControlOptions, ControlStore, KeyChange, KeyWrite } from './control-store.js';
export {
  awaitingRetry,
  isFinished,
  nextAttempt,
  outcomeOf,
  runOf,
  whyGivenUp,
  type Attempt,
  type RunEnd,
} from './cron/outcomes.js';
export { readJobs, readJobStatus, statusOf, type JobSource, type JobStatus } from './cron/cron-status.js';
export { firstFireTimeIn, isOffSchedule, latestFireMs, MAX_AHEAD_MS, MISSED_AFTER_MS } from './cron/fire-times.js';
export { pauseJob, readJobHistory, removeJob, resumeJob, type JobControlResult } from './cron/job-controls.js';
export type { JobEvent, JobRun, RunSlot } from './cron/job-events.js';
export { JOB_PROBLEM_KINDS, type JobProblem } from './cron/job-problems.js';
export { hasSchedule, isJob, jobOf, readJobView, readLiveness, viewOf, type JobView } from './cron/job-view.js';
export { dismissJob, type DismissOptions } from './cron/job-controls.js';
export { parseInterval } from './cron/intervals.js';
export { backlogOf } from './cron/owed-times.js';
export { Ledger } from './cron/ledger.js';
export { defaultFireMs, rerunFireMs, runJob, type RunJobOptions } from './cron/run-request.js';
export { cronOf, latestOrNext, scheduleOf, timeText, wasDue, type Schedule } from './cron/schedules.js';
export { CRON_CLAIMS, CRON_RECORDS, CronKeys, PartitionKeys } from '@latchkey/contracts';
export {
  controlNotesOf,
  detailsOf,
  eventText,
  nextRunMs,
  outcomeText,
  parseFireTime,
  requesterText,
  runText,
  stateText,
  warningsOf,
} from './job-texts.js';
