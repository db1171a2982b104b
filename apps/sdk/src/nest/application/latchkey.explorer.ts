import { Inject, Injectable } from '@nestjs/common';
import { DiscoveryService, MetadataScanner, ModulesContainer } from '@nestjs/core';
import { hasCode } from '../../errors/latchkey-error.js';
import { ChangeHandler } from '../config/change-handler.js';
import { getLiveConfigToken } from '../config/live-config.decorator.js';
import { CronJob } from '../cron/cron-job.js';
import { logFailure, logger } from '../logging.js';
import { bindRuntime } from '../method-wrapper.js';
import type { Task } from '../task.js';
import { EXPLORER, watchBuilt, type HookTrigger } from '../triggers.js';
import { ClientFactory } from './client-factory.js';
import { declarationsOf, instancesOf, type Declaration } from './discovery.js';
import { LatchkeyRuntime } from './latchkey.runtime.js';

const SLOW_START_MS = 60_000;
/** Refusals that only a person can remove. The tasks outlast other errors by themselves. */
const FATAL_AT_START = ['PERMISSION_DENIED', 'UNAUTHENTICATED', 'INVALID_ARGUMENT', 'TOO_LARGE'] as const;

/** Finds the methods with `@LeaderOnly`, `@CronOnce` or a decorator for settings, and starts them when the application is ready. */
@Injectable()
export class LatchkeyExplorer {
  static readonly [EXPLORER]: true = true;
  private readonly tasks = new Map<Task, string>();
  private slowStartTimer: NodeJS.Timeout | undefined;
  @Inject(DiscoveryService) private readonly discovery!: DiscoveryService;
  @Inject(MetadataScanner) private readonly scanner!: MetadataScanner;

  constructor(
    @Inject(LatchkeyRuntime) private readonly runtime: LatchkeyRuntime,
    @Inject(ClientFactory) private readonly factory: ClientFactory,
    @Inject(ModulesContainer) private readonly modules: ModulesContainer,
  ) {}

  /** Runs before the `onModuleInit` of all other modules. @throws Error naming a declaration that cannot work */
  prepare(): Promise<void> {
    return this.factory.closeIfStartFails(async () => {
      const instances = instancesOf(this.discovery);
      for (const instance of instances.keys()) bindRuntime(instance, this.runtime);
      const declarations = declarationsOf(instances, this.scanner);
      const classes = new Set(declarations.map(({ instance }) => instance.constructor));
      watchBuilt(this.modules, (instance, declaration) => {
        if (!classes.has(instance.constructor))
          throw new Error(
            `${declaration} would never run: it must be in a provider or controller of a module that is not loaded lazily`,
          );
      });
      for (const declaration of declarations) {
        const task = this.declare(declaration);
        if (task !== null) this.tasks.set(task, `@${declaration.trigger.decorator} on ${declaration.label}`);
      }
      if (this.runtime.options.waitForCluster !== false)
        await Promise.all([...this.tasks].map(([task, declaration]) => checkAtStart(task, declaration)));
      if (this.tasks.size === 0) return;
      const warn = (): void =>
        logger.warn(
          `${[...this.tasks.values()].join(', ')} cannot start until every onApplicationBootstrap has finished`,
        );
      this.slowStartTimer = setTimeout(warn, SLOW_START_MS).unref();
    });
  }

  /** Runs after the `onApplicationBootstrap` of all other modules. */
  async start(): Promise<void> {
    await this.factory.closeIfStartFails(async () => {
      for (const { hooks } of this.runtime.liveConfigs) await hooks.start();
    });
    this.factory.hasStarted = true;
    clearTimeout(this.slowStartTimer);
    for (const task of this.tasks.keys())
      this.runtime.work
        .track(task.label, task.run())
        .catch((error: unknown) => logFailure(`${task.label} has stopped`, error));
    this.tasks.clear();
  }

  /** Returns null for a hook, which its settings call. */
  private declare(declaration: Declaration): Task | null {
    const { trigger, label, call } = declaration;
    const { runtime } = this;
    switch (trigger.decorator) {
      case 'LeaderOnly': {
        const campaign = runtime.campaign(trigger.name);
        if (trigger.autoStart) campaign.onElected(label, call);
        return campaign;
      }
      case 'CronOnce':
        return new CronJob(runtime, { name: trigger.name ?? label, schedule: trigger.schedule, call });
      case 'OnConfigChange':
        return new ChangeHandler(runtime, { ...trigger, label, call });
      case 'ApplyConfig':
      case 'ConfigHealth':
        this.addHook(trigger, declaration);
        return null;
    }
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
}

async function checkAtStart(task: Task, declaration: string): Promise<void> {
  try {
    await task.prepare();
  } catch (error) {
    if (!hasCode(error, ...FATAL_AT_START)) return;
    error.message = `${declaration} cannot work: ${error.message}`;
    // The stack has a copy of the message, and is what Node prints.
    throw Object.assign(error, { stack: `${error.name}: ${error.message}` });
  }
}
