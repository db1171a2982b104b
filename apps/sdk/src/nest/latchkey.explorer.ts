import { hostname } from 'node:os';
import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService, MetadataScanner } from '@nestjs/core';
import { configOf } from './config/config-source.js';
import { deliverChanges, openWithRetries } from './config/on-config-change.decorator.js';
import { CronJob } from './cron/cron-job.js';
import { LatchkeyRuntime } from './latchkey.runtime.js';
import { logFailure } from './logging.js';
import { bindRuntime, labelOf } from './method-wrapper.js';
import { triggersOf, type Trigger } from './triggers.js';

type Handler = { readonly label: string; readonly call: (argument: unknown) => unknown };
type Discovered = Handler & { readonly trigger: Trigger };

/** Finds the methods with `@LeaderOnly`, `@CronOnce` and `@OnConfigChange`, and starts them when the application is ready. */
@Injectable()
export class LatchkeyExplorer implements OnModuleInit, OnApplicationBootstrap {
  private readonly tasks: { readonly label: string; readonly run: () => Promise<void> }[] = [];
  private readonly elections = new Set<string>();
  private readonly methodByJob = new Map<string, string>();

  constructor(
    @Inject(LatchkeyRuntime) private readonly runtime: LatchkeyRuntime,
    @Inject(DiscoveryService) private readonly discovery: DiscoveryService,
    @Inject(MetadataScanner) private readonly scanner: MetadataScanner,
  ) {}

  async onModuleInit(): Promise<void> {
    await this.runtime.closeIfStartFails(async () => {
      for (const handler of [...this.discover()]) await this.prepare(handler);
    });
  }

  onApplicationBootstrap(): void {
    for (const { label, run } of this.tasks.splice(0))
      this.runtime.work.track(label, run()).catch((error: unknown) => logFailure(`${label} has stopped`, error));
  }

  private *discover(): Generator<Discovered> {
    const seen = new Set<object>();
    for (const wrapper of [...this.discovery.getProviders(), ...this.discovery.getControllers()]) {
      const { instance } = wrapper;
      if (typeof instance !== 'object' || instance === null || seen.has(instance)) continue;
      seen.add(instance);
      bindRuntime(instance, this.runtime);
      const prototype: object = Object.getPrototypeOf(instance);
      for (const key of this.scanner.getAllMethodNames(prototype)) {
        for (const trigger of triggersOf(prototype, key)) {
          const label = labelOf(prototype, key);
          const needsInstance = trigger.decorator !== 'LeaderOnly' || trigger.autoStart;
          if (needsInstance && (wrapper.isTransient || !wrapper.isDependencyTreeStatic()))
            throw new Error(
              `@${trigger.decorator} on ${label} needs a singleton, not a request-scoped or transient provider`,
            );
          yield { trigger, label, call: (argument) => instance[key](argument) };
        }
      }
    }
  }

  private async prepare({ trigger, label, call }: Discovered): Promise<void> {
    const { client, stopping, options } = this.runtime;
    switch (trigger.decorator) {
      case 'LeaderOnly': {
        const campaign = this.runtime.campaign(trigger.name);
        if (trigger.autoStart) campaign.onElected(label, call);
        if (this.elections.has(trigger.name)) return;
        this.elections.add(trigger.name);
        this.tasks.push({
          label: `election ${trigger.name}`,
          run: () => campaign.run({ host: hostname(), pid: process.pid }),
        });
        return;
      }
      case 'CronOnce': {
        const { name = label, schedule } = trigger;
        const other = this.methodByJob.get(name) ?? label;
        if (other !== label) throw new Error(`@CronOnce: ${other} and ${label} have the same name "${name}"`);
        this.methodByJob.set(name, label);
        this.tasks.push({ label, run: () => new CronJob({ client, stopping, name, schedule, call }).run() });
        return;
      }
      case 'OnConfigChange': {
        const config = configOf(client, trigger.namespace);
        const open = (): ReturnType<typeof openWithRetries> =>
          openWithRetries(() => config.watch(trigger.prefix, { signal: stopping, reveal: trigger.reveal }), stopping);
        const opened = options.waitForCluster === false ? null : await open();
        this.tasks.push({ label, run: async () => deliverChanges(opened ?? (await open()), label, call) });
      }
    }
  }
}
