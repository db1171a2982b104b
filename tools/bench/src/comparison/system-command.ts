import { Command } from 'commander';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { takePortShare } from '../../../../test/support/launcher/free-ports.js';
import { ALL_SYSTEMS } from '../peers/all-systems.js';
import { SYSTEM_NAMES, type Cluster } from '../peers/system.js';
import { KeySpace } from './bench-data.js';
import type { Sample } from './quantity.js';
import { SYSTEM_COMMAND, type Step, type StepResult, type SystemPlan } from './system-process.js';
import type { Trial, WorkloadContext } from './workload.js';
import { ALL_WORKLOADS } from './workloads/all-workloads.js';

/** Under root, Latchkey's Postgres runs as another user, and must reach its data. */
const DIRECTORY_MODE = 0o755;

/** The child side of `SystemProcess`. */
export function systemCommand(): Command {
  return new Command(SYSTEM_COMMAND).argument('<plan>').action((plan: string) => serve(JSON.parse(plan) as SystemPlan));
}

async function serve(plan: SystemPlan): Promise<void> {
  takePortShare(SYSTEM_NAMES.indexOf(plan.system), SYSTEM_NAMES.length);
  const directory = mkdtempSync(join(plan.dataFolder, `bench-${plan.system}-`));
  chmodSync(directory, DIRECTORY_MODE);
  const cluster = await ALL_SYSTEMS[plan.system].create(directory, { isBulkLoaded: plan.stage === 'large' });
  let leaving: Promise<void> | null = null;
  const leave = (exitCode: number): void => {
    leaving ??= cluster
      .stop()
      .then(() => rmSync(directory, { recursive: true, force: true }))
      // Some client libraries reconnect for ever.
      .finally(() => process.exit(exitCode));
  };
  for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'disconnect']) process.on(event, () => leave(0));
  process.on('uncaughtException', (error) => {
    if (leaving === null) console.error(error);
    leave(1);
  });
  const run = stepRunner(cluster, plan);
  const respond = (result: StepResult): void => void process.send?.(result);
  process.on('message', (step: Step) => {
    run(step).then(
      (samples) => respond({ samples }),
      (error: unknown) => respond({ error: String(error) }),
    );
  });
}

function stepRunner(cluster: Cluster, { settings, stage }: SystemPlan): (step: Step) => Promise<readonly Sample[]> {
  const keys = new KeySpace('bench', stage === 'large' ? settings.largeKeys : settings.keys);
  let context: WorkloadContext | undefined;
  let trial: Trial | undefined;
  return async (step) => {
    if (context === undefined) {
      await cluster.start();
      context = { cluster, client: await cluster.connect('load'), keys, settings };
    }
    if (step.type === 'start') trial = await ALL_WORKLOADS.find(({ title }) => title === step.title)?.start(context);
    if (trial === undefined) throw new Error('no workload has been started');
    if (step.type === 'close') await trial.close?.();
    return step.type === 'turn' ? trial.turn(step.durationMs, step.startAtMs) : [];
  };
}
