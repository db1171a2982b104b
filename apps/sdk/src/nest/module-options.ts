import {
  ConfigurableModuleBuilder,
  type ConfigurableModuleAsyncOptions,
  type ConfigurableModuleCls,
  type Provider,
} from '@nestjs/common';
import { CONNECT_RULES, type ConnectOptions } from '../connect-options.js';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { CHECKED_LATER, FLAG, optionCheck } from '../options/option-checks.js';

const MAX_SHUTDOWN_TIMEOUT_MS = 24 * 60 * 60 * 1000;

/** The injection token of the module's options. Override it in tests. */
export const LATCHKEY_OPTIONS = 'LATCHKEY_OPTIONS';

export type LatchkeyModuleOptions = ConnectOptions & {
  /** How long shutdown waits for running work before it aborts its signals and goes on. The work keeps its locks. Default 20,000. */
  readonly shutdownTimeoutMs?: number;
  /** False: this process takes locks and reads settings, but joins no election or partition group, runs no cron job and takes no part in roll-outs. */
  readonly runJobs?: boolean;
  /**
   * When shutdown stops the jobs and partitions that providers have started through the client, in place of `waitForClientWork`. `keep`: after
   * the last hook.
   * `stop`: partitions and jobs with `catchUp` before the first hook, with a wait of up to 2 s. `wait`: all
   * before the first hook, with a wait of up to half of `shutdownTimeoutMs`.
   */
  readonly clientJobsAtShutdown?: 'keep' | 'stop' | 'wait';
  /**
   * Stops and awaits all work of the injected client before the shutdown hooks, as `shutdown()` does. No lock is granted once `onApplicationShutdown` begins.
   * Default true, unless `clientJobsAtShutdown` is `keep` or `stop`. If it is not set, the hooks do not wait for a hold that was requested during the start.
   */
  readonly waitForClientWork?: boolean;
};

export interface LatchkeyOptionsFactory {
  createLatchkeyOptions(): LatchkeyModuleOptions | Promise<LatchkeyModuleOptions>;
}

export type LatchkeyModuleAsyncOptions = ConfigurableModuleAsyncOptions<LatchkeyModuleOptions, 'createLatchkeyOptions'>;

export const ConfigurableModule: ConfigurableModuleCls<LatchkeyModuleOptions, 'register', 'createLatchkeyOptions'> =
  new ConfigurableModuleBuilder<LatchkeyModuleOptions>({ optionsInjectionToken: LATCHKEY_OPTIONS })
    .setFactoryMethodName('createLatchkeyOptions')
    .build().ConfigurableModuleClass;

/** The factories that `forRoot` has registered for `LATCHKEY_OPTIONS`. Any other provider of that token is a test's override. */
export const DECLARED_OPTIONS: WeakSet<object> = new WeakSet();

/**
 * Makes a dynamic module unique. Nest 10 merges those that serialize alike, even if their factories return different
 * values.
 */
export const uniqueModuleProvider = (): Provider => ({ provide: 'LATCHKEY_MODULE_ID', useValue: crypto.randomUUID() });

const checkOptions = optionCheck<LatchkeyModuleOptions>('LatchkeyModule.forRoot', {
  ...CONNECT_RULES,
  shutdownTimeoutMs: CHECKED_LATER,
  runJobs: FLAG,
  clientJobsAtShutdown: CHECKED_LATER,
  waitForClientWork: FLAG,
});

export const waitsForClientWork = ({
  waitForClientWork,
  clientJobsAtShutdown = 'wait',
}: LatchkeyModuleOptions): boolean => waitForClientWork ?? clientJobsAtShutdown === 'wait';

/** @throws InvalidArgumentError for an unknown option, or for a wrong value of one of the module's own */
export function connectOptionsOf(given: LatchkeyModuleOptions): ConnectOptions {
  const {
    shutdownTimeoutMs = 0,
    runJobs: _runJobs,
    waitForClientWork,
    clientJobsAtShutdown = 'wait',
    ...options
  } = checkOptions(given);
  if (waitForClientWork === true && clientJobsAtShutdown === 'keep')
    throw new InvalidArgumentError(
      "waitForClientWork stops the jobs that clientJobsAtShutdown: 'keep' would keep; remove one",
      {
        details: { field: 'clientJobsAtShutdown' },
      },
    );
  if (!['keep', 'stop', 'wait'].includes(clientJobsAtShutdown))
    throw new InvalidArgumentError("clientJobsAtShutdown must be 'keep', 'stop' or 'wait'", {
      details: { field: 'clientJobsAtShutdown' },
    });
  if (!Number.isInteger(shutdownTimeoutMs) || shutdownTimeoutMs < 0 || shutdownTimeoutMs > MAX_SHUTDOWN_TIMEOUT_MS)
    throw new InvalidArgumentError(
      `shutdownTimeoutMs must be whole milliseconds from 0 to ${MAX_SHUTDOWN_TIMEOUT_MS}`,
      { details: { field: 'shutdownTimeoutMs' } },
    );
  return options;
}
