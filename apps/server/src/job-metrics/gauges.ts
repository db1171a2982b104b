import type { GroupStatus, JobProblem, JobStatus, PartitionStatus } from '@latchkey/job-status';
import { instanceText } from '@latchkey/text';
import type { Sample, Subject, Summary } from './messages.js';

const MAX_CAUSES = 10;

type Gauge<Status> = {
  readonly name: string;
  readonly help: string;
  /** The series of the unnamed subjects, which are summed. None if a sum has no meaning. */
  readonly labels: readonly string[];
  /** The values by label. The status is null if the records cannot be understood. */
  readonly read: (status: Status | null) => Readonly<Record<string, number | boolean | null | undefined>>;
};

// Spelled out, so that a node without jobs never loads the library. The types keep them complete.
const NO_PROBLEMS: Record<JobProblem['kind'] | 'unreadable', 0> = {
  stalled: 0,
  stuck: 0,
  overdue: 0,
  blocked: 0,
  missed: 0,
  failed: 0,
  crashed: 0,
  interrupted: 0,
  unscheduled: 0,
  inconsistent: 0,
  unreadable: 0,
};
const NO_PARTITIONS: Record<PartitionStatus['state'], 0> = {
  stuck: 0,
  failing: 0,
  unassigned: 0,
  delayed: 0,
  moving: 0,
  running: 0,
};

const single = <Status>(
  name: string,
  help: string,
  read: (status: Status | null) => number | boolean | null | undefined,
): Gauge<Status> => ({ name, help, labels: [''], read: (status) => ({ '': read(status) }) });

export const JOB_GAUGES: readonly Gauge<JobStatus>[] = [
  single('latchkey_job_needs_attention', '1 while the job has a problem', (job) => job?.needsAttention ?? true),
  {
    name: 'latchkey_job_problem',
    help: '1 while the job has a problem of this kind',
    labels: Object.keys(NO_PROBLEMS).map((kind) => `kind="${kind}"`),
    read: (job) =>
      Object.fromEntries((job?.problems ?? [{ kind: 'unreadable' }]).map(({ kind }) => [`kind="${kind}"`, 1])),
  },
  {
    name: 'latchkey_job_last_success_timestamp_seconds',
    help: 'When the job last succeeded, in seconds since 1970',
    labels: [],
    read: (job) => ({ '': typeof job?.lastSuccessAtMs === 'number' ? job.lastSuccessAtMs / 1_000 : null }),
  },
  single('latchkey_job_paused', '1 while the job is paused', (job) => job && job.paused !== null),
  single('latchkey_job_running', '1 while the job runs', (job) => job && job.lastRun?.outcome === 'running'),
  single('latchkey_job_retrying', '1 while a retry of the job waits or runs', (job) => job?.retrying && true),
  single('latchkey_job_replicas', 'Replicas that schedule the job', (job) => job?.replicaCount),
];

export const GROUP_GAUGES: readonly Gauge<GroupStatus>[] = [
  single(
    'latchkey_partition_group_needs_attention',
    '1 while the group or one of its partitions has a problem',
    (group) => group?.needsAttention ?? true,
  ),
  single(
    'latchkey_partition_group_problems',
    'Problems of the group as a whole',
    (group) => group?.problems.length ?? 1,
  ),
  single('latchkey_partition_group_members', 'Members of the group', (group) => group?.members.length),
  {
    name: 'latchkey_partitions',
    help: 'Partitions of the group in this state',
    labels: Object.keys(NO_PARTITIONS).map((state) => `state="${state}"`),
    read: (group) =>
      Object.fromEntries(
        Object.entries({ ...NO_PARTITIONS, ...group?.counts }).map(([state, count]) => [
          `state="${state}"`,
          group && count,
        ]),
      ),
  },
];

export function summaryOf<Status extends JobStatus | GroupStatus>(
  { kind, name }: Subject,
  gauges: readonly Gauge<Status>[],
  status: Status | null,
): Summary {
  const samples = gauges
    .flatMap((gauge) =>
      Object.entries(gauge.read(status)).map(([label, value]): Sample => [gauge.name, Number(value ?? NaN), label]),
    )
    .filter(([, value]) => Number.isFinite(value));
  const causes = status?.needsAttention === true ? causesOf(status) : [];
  const lacksOnlyReplica = status?.needsAttention === true && lacksOnlyReplicaOf(status);
  return { kind, name, samples, causes, lacksOnlyReplica, needsAttention: status?.needsAttention ?? true };
}

function lacksOnlyReplicaOf(status: JobStatus | GroupStatus): boolean {
  if (!('partitions' in status))
    return status.problems.every(
      ({ kind }) => kind === 'unscheduled' || (kind === 'interrupted' && status.lastRun?.catchUp),
    );
  const { members, partitions, problems } = status;
  const isUnled = members.some(({ state }) => state !== 'leaving') && !members.some((each) => each.isCoordinator);
  return problems.length <= Number(members.length === 0 || isUnled) && partitions.every(({ error }) => error === null);
}

function causesOf(status: JobStatus | GroupStatus): readonly string[] {
  const all =
    'partitions' in status
      ? [...status.problems, ...faultsOf(status)]
      : status.problems.map(({ message }) => withoutName(message, status.name));
  return all.length > MAX_CAUSES ? [...all.slice(0, MAX_CAUSES), `and ${all.length - MAX_CAUSES} more`] : all;
}

/** The list shows the name beside the cause. */
function withoutName(message: string, name: string): string {
  if (message.startsWith(`${name}: `)) return message.slice(name.length + 2);
  return message.startsWith(`${name} `) ? `it${message.slice(name.length)}` : message;
}

function faultsOf({ partitions, members }: GroupStatus): readonly string[] {
  const instances = new Map(members.map(({ id, instance }) => [id, instance]));
  return partitions.flatMap(({ name, state, owner, error }) => {
    const instance = instances.get(owner ?? '');
    const where = instance ? ` on ${instanceText(instance)}` : '';
    if (error !== null) return `partition ${name} is ${state}${where}: ${error}`;
    if (state === 'unassigned') return `partition ${name} is unassigned`;
    return owner === null || instances.has(owner) ? [] : `partition ${name} is locked by ${owner}, which is no member`;
  });
}
