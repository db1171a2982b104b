import { Inject, Injectable, Logger, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService, MetadataScanner, ModulesContainer } from '@nestjs/core';
import { inBackground } from '../../background.js';
import { hasCode } from '../../errors/latchkey-error.js';
import { ChangeHandler } from '../config/change-handler.js';
import { getLiveConfigToken } from '../config/live-config.decorator.js';
import { CronJob } from '../cron/cron-job.js';
import { nameJobs } from '../cron/job-names.js';
import { isTransactionSource } from '../locks/transactions.js';
import { logFailure, logger } from '../logging.js';
import { bindRuntime } from '../method-wrapper.js';
import type { Task } from '../task.js';
import { EXPLORER, isHook, reportUnused, triggersOf, watchBuilt, type HookTrigger, type Trigger } from '../triggers.js';
import { ClientFactory } from './client-factory.js';
import {
  declarationsOf,
  decoratedMethodsOf,
  describeMethod,
  instancesOf,
  isCalledByModule,
  type Declaration,
} from './discovery.js';
import { LatchkeyRuntime } from './latchkey.runtime.js';

const SLOW_START_MS = 5_000;
/** Refusals that only a person can remove. The tasks outlast other errors by themselves. */
const FATAL_AT_START = ['PERMISSION_DENIED', 'UNAUTHENTICATED', 'INVALID_ARGUMENT', 'TOO_LARGE'] as const;

/** Finds the methods with `@LeaderOnly`, `@CronOnce` or a decorator for settings, and starts them when the application is ready. */
@Injectable()
export class LatchkeyExplorer {
  static readonly [EXPLORER]: true = true;
  /** Those that have not been started. The methods of one election share a task. */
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
    if (!runtime.isUnitTest) this.ifStartIsSlow(() => this.warnOfMissingInit());
  }

  /** Runs before the `onModuleInit` of all other modules. @throws Error naming a declaration that cannot work */
  prepare(): Promise<void> {
    return (this.prepared ??= this.factory.closeIfStartFails(async () => {
      const { runtime, waiting } = this;
      clearTimeout(this.slowStartTimer);
      const instances = instancesOf(this.discovery);
      for (const instance of instances.keys()) bindRuntime(instance, runtime);
      runtime.transactionSources = [...instances.keys()].filter(isTransactionSource);
      const declarations = declarationsOf(instances, this.scanner);
      this.watchForUndiscovered(declarations);
      const jobNames = nameJobs(declarations);
      for (const declaration of declarations) {
        const task = this.declare(declaration, jobNames.get(declaration));
        if (task !== null) waiting.set(declaration, task);
      }
      const byTask = new Map([...waiting].map(([declaration, task]) => [task, describeMethod(declaration)]));
      if (runtime.options.waitForCluster !== false)
        await Promise.all([...byTask].map(([task, declaration]) => checkAtStart(task, declaration)));
      this.ifStartIsSlow(() => this.warnOfWaitingHook(declarations));
    }));
  }

  /** Runs after the `onApplicationBootstrap` of all other modules. */
  start(): Promise<void> {
    return (this.started ??= this.factory.closeIfStartFails(async () => {
      clearTimeout(this.slowStartTimer);
      for (const { hooks } of this.runtime.liveConfigs) await hooks.start();
      await this.runtime.joinRollouts();
      this.factory.hasStarted = true;
      for (const declaration of this.waiting.keys()) this.launch(declaration);
    }));
  }

  private launch(declaration: Declaration): void {
    const { trigger, label, call } = declaration;
    const task = this.waiting.get(declaration);
    if (task === undefined) return;
    this.waiting.delete(declaration);
    inBackground(() => {
      if (trigger.decorator === 'LeaderOnly' && trigger.autoStart)
        this.runtime.campaign(trigger.name).onElected(label, call);
      if (this.running.has(task)) return;
      this.running.add(task);
      this.runtime.work
        .track(task.label, task.run())
        .catch((error: unknown) => logFailure(`${task.label} has stopped`, error));
    });
  }

  /** Returns null for a hook, which its settings call, and for a job that this process or instance does not run. */
  private declare(declaration: Declaration, jobName: string | undefined): Task | null {
    const { trigger, label, instance, key, call } = declaration;
    const { runtime } = this;
    switch (trigger.decorator) {
      case 'LeaderOnly':
        if (!runtime.runsJobs) return null;
        if (trigger.startEarly) afterModuleInit(instance, () => this.launch(declaration));
        return runtime.campaign(trigger.name);
      case 'CronOnce':
        if (!runtime.runsJobs || jobName === undefined) return null;
        return new CronJob(runtime, {
          name: jobName,
          schedule: trigger.schedule,
          call,
          isSkippedHere: () => triggersOf(instance, key).some((each) => this.isLedElsewhere(each)),
        });
      case 'OnConfigChange':
        return new ChangeHandler(runtime, { ...trigger, label, call });
      case 'ApplyConfig':
      case 'ConfigHealth':
        this.addHook(trigger, declaration);
        return null;
    }
  }

  private isLedElsewhere(trigger: Trigger): boolean {
    return trigger.decorator === 'LeaderOnly' && !this.runtime.campaign(trigger.name).isLeading;
  }

  private addHook({ decorator, namespace, path }: HookTrigger, { label, instance, call }: Declaration): void {
    const token = getLiveConfigToken(namespace, path);
    const matches = this.runtime.liveConfigs.filter((each) => getLiveConfigToken(each.namespace, each.path) === token);
    // Several modules may register the same settings, each with its own validator.
    const chosen = matches.find(({ live }) => Object.values(instance).includes(live)) ?? matches[0];
    // A test may have replaced the object.
    if (chosen === undefined && !this.discovery.getProviders().some((provider) => provider.token === token))
      throw new Error(`@${decorator} on ${label} would never run: import ${token}`);
    chosen?.hooks.add(decorator, label, call);
  }

  /** Nest also builds guards, pipes and lazily loaded modules. */
  private watchForUndiscovered(declarations: readonly Declaration[]): void {
    const classes = new Set(declarations.map(({ instance }) => instance.constructor));
    const elections = declarations.flatMap(({ trigger }) => (trigger.decorator === 'LeaderOnly' ? trigger.name : []));
    const instances = new Set(declarations.map(({ instance }) => instance));
    // A request-scoped class is built for every request.
    const reported = new Set<unknown>();
    watchBuilt(this.modules, (instance) => {
      if (instances.has(instance) || reported.has(instance.constructor)) return;
      for (const method of decoratedMethodsOf(instance, this.scanner)) {
        const { trigger } = method;
        if (trigger.decorator === 'LeaderOnly' && !isCalledByModule(trigger) && elections.includes(trigger.name))
          continue;
        const name = describeMethod(method);
        if (!classes.has(instance.constructor))
          reportUnused(
            trigger,
            `${name} will never run: it must be in a provider or controller of a module that is not loaded lazily`,
          );
        else if (isHook(trigger))
          logger.warn(
            `${name} runs on the provider, but not on the guard, pipe or lazily loaded instance of its class`,
          );
      }
      reported.add(instance.constructor);
    });
  }

  private ifStartIsSlow(warn: () => void): void {
    this.slowStartTimer = setTimeout(() => this.factory.isOpen && warn(), SLOW_START_MS).unref();
  }

  private warnOfMissingInit(): void {
    const methods = [...instancesOf(this.discovery).keys()].flatMap((each) => decoratedMethodsOf(each, this.scanner));
    if (methods.length > 0 && this.runtime.runsJobs)
      logger.warn(
        `${methods.map(describeMethod).join(', ')} cannot start until the application is initialised; startAllMicroservices() does not do that, so also call init() or listen()`,
      );
  }

  private warnOfWaitingHook(declarations: readonly Declaration[]): void {
    const { runtime, waiting } = this;
    const leaders = declarations.filter((each) => each.trigger.decorator === 'LeaderOnly' && !waiting.has(each));
    const elsewhere = leaders.filter(({ trigger }) => this.isLedElsewhere(trigger));
    const here = leaders.filter((each) => !elsewhere.includes(each));
    const reason = runtime.runsJobs ? 'this replica is not the leader' : 'runJobs is false';
    const warn = (methods: readonly Declaration[], problem: string): void => {
      if (methods.length > 0) logger.warn(`${methods.map(describeMethod).join(', ')} ${problem}`);
    };
    warn(
      [...waiting.keys()],
      'cannot start until every onModuleInit and onApplicationBootstrap has finished. A hook that waits for such work waits for ever. Only onApplicationBootstrap can wait, and only for @LeaderOnly with { startEarly: true }',
    );
    warn(
      elsewhere,
      `does not run here, because ${reason}. The start has not finished; a hook must wait for the effect of such work, and not for the method`,
    );
    warn(
      here,
      'leads, although the start has not finished. If it has failed, close the application or exit, so that another replica can lead',
    );
    if (waiting.size + leaders.length === 0) return;
    // With `bufferLogs`, Nest prints nothing until the start has finished.
    Logger.flush();
  }
}

/** Nest has no event for one provider's initialisation, but looks its hook up when its turn comes. */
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
    error.message = `${declaration} cannot work: ${error.message}${isDenied ? '. If this process must not run it, set runJobs: false' : ''}`;
    // The stack has a copy of the message, and is what Node prints.
    throw Object.assign(error, { stack: `${error.name}: ${error.message}` });
  }
}
