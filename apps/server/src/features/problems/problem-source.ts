import { setTimeout as delay } from 'node:timers/promises';
import { Inject, Injectable } from '@nestjs/common';
import { CRON_CLAIMS, PROBLEM_KINDS, type Problem, type ProblemList } from '@latchkey/contracts';
import {
  commandLine,
  type Finding,
  type Findings,
  type Loggers,
  type NodeService,
  type Principal,
} from '@latchkey/node-service';
import type { Steps } from '@latchkey/scheduler';
import { LOGGERS } from '../../logging/part-logger.js';
import { rangesToRead } from '../../job-metrics/copy-records.js';
import { JobMetrics } from '../../job-metrics/job-metrics.js';
import type { Summary } from '../../job-metrics/messages.js';
import { Readings } from '../../job-metrics/readings.js';
import type { Reading } from '../../job-metrics/take-reading.js';
import { exposeProblems, MAX_LISTED_PROBLEMS } from '../metrics/problem-gauges.js';
import { inTurns } from '../../job-metrics/turns.js';
import { NODE_SERVICE } from '../../injection-tokens.js';

const BARRIER_PATIENCE_MS = 3_000;

type Survey = Pick<Findings, 'findings' | 'gaps'> & { readonly jobs: Reading | null };

/** The one list of problems, from which the route and the metrics are made. Only a request causes a search. */
@Injectable()
export class ProblemSource {
  private readonly searches: Readings<Findings>;

  constructor(
    @Inject(NODE_SERVICE) private readonly service: NodeService,
    @Inject(JobMetrics) private readonly jobs: JobMetrics,
    @Inject(LOGGERS) loggers: Loggers,
  ) {
    this.searches = new Readings({
      subject: 'the problems of locks and settings',
      take: () => inTurns(service.problems.find()),
      appliedIndex: () => service.node.state.reader.lastApplied,
      logger: loggers.part('node'),
    });
  }

  onApplicationBootstrap(): void {
    this.service.problems.start();
  }

  onApplicationShutdown(): void {
    this.service.problems.stop();
  }

  async list(principal: Principal): Promise<ProblemList> {
    const isCurrent = await this.catchUp();
    await this.service.access.authorize(principal, []);
    const { findings, gaps } = await this.survey();
    await this.service.problems.prepare(findings);
    const unconfirmed = isCurrent || !this.service.node.isReady ? [] : ['the leader has not confirmed this state'];
    return inTurns(this.describe(findings, [...gaps, ...unconfirmed], principal));
  }

  /** The metrics of jobs, partitions and problems, from one reading. */
  async scrape(principal: Principal): Promise<readonly Buffer[]> {
    const { findings, gaps, jobs } = await this.survey();
    const problems = await inTurns(exposeProblems(findings, gaps.length === 0, this.mayRead(principal)));
    return [...(await this.jobs.expose(jobs, principal)), problems];
  }

  /** So that a problem that was ended through another node is gone. False if the leader does not respond. */
  private async catchUp(): Promise<boolean> {
    const { node } = this.service;
    if (!node.isReady) return false;
    const barrier = node.replica.readBarrier().then(
      () => true,
      () => false,
    );
    return Promise.race([barrier, delay(BARRIER_PATIENCE_MS, false, { ref: false })]);
  }

  private async survey(): Promise<Survey> {
    const { revision } = this.service.node.state.reader;
    const [found, jobs] = await Promise.all([this.searches.current(), this.jobs.read()]);
    const gaps = [...(found?.gaps ?? [])];
    // A reading that takes too long is replaced by an earlier one.
    if (found === null || found.revision < revision) gaps.push('not all locks and settings could be read in time');
    if (jobs?.isComplete !== true || jobs.revision < revision) gaps.push('not all jobs and partitions could be read');
    const { problems } = this.service;
    const troubled = (jobs?.summaries ?? []).filter(
      ({ kind, name, needsAttention, lacksOnlyReplica, isOnlySlow }) =>
        needsAttention && !isOnlySlow && !(lacksOnlyReplica && problems.handOvers.isRecent(kind, name)),
    );
    return { findings: [...(found?.findings ?? []), ...troubled.map((each) => findingOf(each, problems))], gaps, jobs };
  }

  private mayRead(principal: Principal): (finding: Finding) => boolean {
    const { node, access } = this.service;
    const { may } = access.guard(principal, []);
    // A node that is still replaying its log may not know yet that authentication is on.
    return ({ needs }) => node.hasCaughtUp && needs.every(may);
  }

  private *describe(findings: readonly Finding[], gaps: string[], principal: Principal): Steps<ProblemList> {
    const { may } = this.service.access.guard(principal, []);
    const mayRead = this.mayRead(principal);
    const problems: Problem[] = [];
    let hiddenCount = 0;
    for (const kind of PROBLEM_KINDS) {
      let count = 0;
      for (const finding of findings.filter((each) => each.kind === kind)) {
        if (!mayRead(finding)) hiddenCount += 1;
        else if (++count <= MAX_LISTED_PROBLEMS) problems.push({ kind, name: finding.name, ...finding.describe(may) });
        yield;
      }
      if (count > MAX_LISTED_PROBLEMS)
        gaps.push(`it has ${MAX_LISTED_PROBLEMS} of ${count} problems of the kind ${kind}`);
    }
    return { problems, complete: gaps.length === 0, gaps, hiddenCount };
  }
}

function findingOf(summary: Summary, problems: NodeService['problems']): Finding {
  const { kind, name, causes, repair = {} } = summary;
  const [cause = 'its records cannot be read', ...details] = causes;
  return {
    kind: kind === 'job' ? kind : 'partitions',
    name,
    needs: rangesToRead(summary).map((range) => ({ permission: 'read', range })),
    describe: (may) => {
      // Another run would wait for the same lock, beside the first.
      const remedy = 'hungToken' in repair ? problems.whatHolderAwaits(CRON_CLAIMS + name, may) : null;
      return { cause, ...adviceOf(remedy === null ? summary : { ...summary, repair: { remedy } }, details) };
    },
  };
}

function adviceOf(
  { kind, name, repair = { remedy: 'delete or correct its keys' } }: Summary,
  details: readonly string[],
): Pick<Problem, 'details' | 'command' | 'remedy'> {
  if ('remedy' in repair)
    return { details, command: commandLine(kind === 'job' ? 'jobs' : 'partitions', name), ...repair };
  const rerun = commandLine('jobs', name, '--rerun');
  if (repair.hungToken === undefined)
    return {
      details: [...details, "the command runs it again; if the fault is in the job's code or lasts, fix that first"],
      command: rerun,
    };
  const unlock = commandLine('unlock', CRON_CLAIMS + name, `--fencing-token ${repair.hungToken}`);
  const next = repair.isResumed
    ? 'a replica then catches up by itself'
    : 'then runs the latest fire time that needs it, which may be a later one';
  return {
    details: [...details, `the command takes the lock from that run, and ${next}; do not use it on a slow run`],
    command: repair.isResumed ? unlock : `${unlock}; ${rerun}`,
  };
}
