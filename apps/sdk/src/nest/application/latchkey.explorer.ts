import { Inject, Injectable, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService, MetadataScanner, ModulesContainer } from '@nestjs/core';
import { inBackground } from '../../waiting/background.js';
import { CORES } from '../../client-internals.js';
import { refuseGeneratorFunction } from '../../config/live/hook-results.js';
import { hasCode } from '../../errors/latchkey-error.js';
import { withoutGrantCommands } from '../../jobs/grant-commands.js';
import { ChangeHandler } from '../config/change-handler.js';
import { getLiveConfigToken } from '../config/live-config.decorator.js';
import { cronTasks } from '../cron/cron-tasks.js';
import { isTransactionSource, showToDetached } from '../locks/transaction-source.js';
import { logFailure } from '../logging.js';
import { bindRuntime, checkDecorators } from '../method-wrapper.js';
import { partitionTasks } from '../partitions/partition-tasks.js';
import type { Task } from '../task.js';
import { EXPLORER, type HookTrigger } from '../triggers.js';
import { ClientFactory } from './client-factory.js';
import { declarationsOf, describeMethod, instancesOf, type Declaration } from './discovery.js';
import { LatchkeyRuntime } from './latchkey.runtime.js';
import { failStart } from './needed-grants.js';
import { warnOfMissingInit, warnOfWaitingHook, watchForUndiscovered } from './start-warnings.js';

const SLOW_START_MS = 5_000;
/**
 * The refusals that fail the start, because only a person can fix them. The tasks recover from other errors by
 * themselves.
 */
const FATAL_AT_START = ['PERMISSION_DENIED', 'UNAUTHENTICATED', 'INVALID_ARGUMENT', 'TOO_LARGE'] as const;

/**
 * Finds the application's methods with `@LeaderOnly`, `@Partitioned`, `@CronOnce` or a decorator for settings, and runs them.
 * "Explorer" is Nest's name for a provider that scans the others for decorators.
 *
 * A declaration is one such method on one provider. A task is the loop that calls it: a campaign in an election, a partition
 * group, a cron job or a handler of changes. The core module calls `prepare`, which creates the tasks and checks that they can
 * work, and later `start`, which runs them.
 */
@Injectable()
export class LatchkeyExplorer {
  static readonly [EXPLORER] = true;
  /** The declarations that have not been started. The methods of one election share a task. */
  private readonly waiting = new Map<Declaration, Task>();
  private readonly running = new Set<Task>();
  private slowStartTimer: NodeJS.Timeout | undefined;
  // A microservice of Nest 10 or 11 calls every hook twice if `init` comes before `listen`.
  private prepared: Promise<void> | undefined;
  private started: Promise<void> | undefined;
  @Inject(DiscoveryService) private readonly discovery!: DiscoveryService;
  @Inject(MetadataScanner) private readonly scanner!: MetadataScanner;

  constructor(
    @Inject(LatchkeyRuntime) private readonly runtime: LatchkeyRuntime,
    @Inject(ClientFactory) private readonly factory: ClientFactory,
    @Inject(ModulesContainer) private readonly modules: ModulesContainer,
  ) {
    if (!runtime.isUnitTest) this.ifStartIsSlow(() => warnOfMissingInit(runtime, this.discovery, this.scanner));
  }

  /** Runs before the `onModuleInit` of all other modules. @throws Error naming a declaration that cannot work */
  prepare(): Promise<void> {
    return (this.prepared ??= this.factory.closeIfStartFails(async () => {
      const { runtime, waiting } = this;
      clearTimeout(this.slowStartTimer);
      // A second `forRoot` may have set `runJobs: false` after the client was made.
      if (!runtime.runsJobs) runtime.readers?.withdraw();
      const instances = instancesOf(this.discovery);
      for (const instance of instances.keys()) {
        bindRuntime(instance, runtime);
        checkDecorators(instance, runtime);
      }
      runtime.transactionSources = [...instances.keys()].filter(isTransactionSource);
      showToDetached(runtime.transactionSources);
      const declarations = declarationsOf(instances, this.scanner);
      watchForUndiscovered(this.modules, this.scanner, declarations);
      const jobs = new Map([...cronTasks(runtime, declarations), ...partitionTasks(runtime, declarations)]);
      for (const declaration of declarations) {
        const task = this.declare(declaration, jobs);
        if (task !== null) waiting.set(declaration, task);
      }
      const byTask = new Map([...waiting].map(([declaration, task]) => [task, describeMethod(declaration)]));
      if (runtime.options.waitForCluster !== false)
        await Promise.all([...byTask].map(([task, declaration]) => checkAtStart(task, declaration))).catch(
          (error: unknown) => failStart(error, runtime, this.discovery),
        );
      this.ifStartIsSlow(() => warnOfWaitingHook(runtime, declarations, [...waiting.keys()]));
    }));
  }

  /** Runs after the `onApplicationBootstrap` of all other modules. */
  start(): Promise<void> {
    return (this.started ??= this.factory.closeIfStartFails(async () => {
      clearTimeout(this.slowStartTimer);
      for (const { hooks } of this.runtime.liveConfigs) await hooks.start();
      await this.runtime.readers?.reportAll();
      this.factory.hasStarted = true;
      const announcements: Promise<void>[] = [];
      for (const declaration of this.waiting.keys()) {
        if (declaration.trigger.decorator !== 'CronOnce') this.launch(declaration);
        else announcements.push(new Promise((announced) => this.launch(declaration, announced)));
      }
      // The controls of a job work only once the cluster knows of it.
      const core = CORES.get(this.runtime.client);
      if (core !== undefined && announcements.length > 0 && this.runtime.options.waitForCluster !== false)
        await core.sleeps.outlasts(Promise.all(announcements), core.requests.requestTimeoutMs);
    }));
  }

  /** Runs the declaration's task, unless it runs already. A cron job calls `announced` once it has tried to tell the cluster of itself. */
  private launch(declaration: Declaration, announced?: () => void): void {
    const { trigger, label, call } = declaration;
    const task = this.waiting.get(declaration);
    if (task === undefined) return;
    this.waiting.delete(declaration);
    inBackground(() => {
      if (trigger.decorator === 'LeaderOnly' && trigger.autoStart)
        this.runtime.campaign(trigger.name).onElected(label, call, trigger.limit);
      if (this.running.has(task)) return;
      this.running.add(task);
      this.runtime.work
        .track(task.label, task.run(announced))
        .catch((error: unknown) => logFailure(`${task.label} has stopped`, error));
    });
  }

  /** Returns null for a hook, which its settings call, and for a job that this process or instance does not run. */
  private declare(declaration: Declaration, jobs: ReadonlyMap<Declaration, Task>): Task | null {
    const { trigger, label, instance, call } = declaration;
    const { runtime } = this;
    switch (trigger.decorator) {
      case 'LeaderOnly':
        if (!runtime.runsJobs) return null;
        if (trigger.startEarly) afterModuleInit(instance, () => this.launch(declaration));
        return runtime.campaign(trigger.name);
      case 'CronOnce':
      case 'Partitioned':
        return jobs.get(declaration) ?? null;
      case 'OnConfigChange':
        return new ChangeHandler(runtime, { ...trigger, label, call });
      case 'ApplyConfig':
      case 'ConfigHealth':
        this.addHook(trigger, declaration);
        return null;
    }
  }

  private addHook({ decorator, namespace, path }: HookTrigger, { label, instance, key, call }: Declaration): void {
    const token = getLiveConfigToken(namespace, path);
    const matches = this.runtime.liveConfigs.filter((each) => getLiveConfigToken(each.namespace, each.path) === token);
    // Several modules may register the same settings, each with its own validator.
    const chosen = matches.find(({ live }) => Object.values(instance).includes(live)) ?? matches[0];
    // A test may have replaced the object.
    if (chosen === undefined && !this.discovery.getProviders().some((provider) => provider.token === token))
      throw new Error(`@${decorator} on ${label} would never run: import ${token}`);
    if (decorator === 'ApplyConfig') refuseGeneratorFunction(Reflect.get(instance, key), `@ApplyConfig on ${label}`);
    chosen?.hooks.add(decorator, label, call);
  }

  private ifStartIsSlow(warn: () => void): void {
    this.slowStartTimer = setTimeout(() => this.factory.isOpen && warn(), SLOW_START_MS).unref();
  }
}

/**
 * Calls `next` after the provider's `onModuleInit`. Nest has no event for that, but looks the hook up just before
 * calling it, so it can be wrapped.
 */
function afterModuleInit(instance: Partial<OnModuleInit>, next: () => void): void {
  const own = instance.onModuleInit?.bind(instance);
  const value = async (): Promise<void> => {
    await own?.();
    next();
  };
  Reflect.defineProperty(instance, 'onModuleInit', { value, configurable: true, writable: true });
}

async function checkAtStart(task: Task, declaration: string): Promise<void> {
  try {
    await task.prepare();
  } catch (error) {
    if (!hasCode(error, ...FATAL_AT_START)) return;
    const isDenied = error.code === 'PERMISSION_DENIED' && !(task instanceof ChangeHandler);
    error.message = `${declaration} cannot work: ${withoutGrantCommands(error)}${isDenied ? '. If this process must not run it, set runJobs: false' : ''}`;
    // The stack has a copy of the message, and is what Node prints.
    throw Object.assign(error, { stack: `${error.name}: ${error.message}` });
  }
}
