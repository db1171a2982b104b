import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import { optionCheck, FLAG } from '../../options/option-checks.js';
import { PROGRESS_TIMEOUT } from '../../jobs/progress.js';
import { labelOf, onOverride, wrapMethod, type Method } from '../method-wrapper.js';
import { addTrigger, triggersOf, type Trigger } from '../triggers.js';

export type LeaderOnlyOptions = {
  /**
   * Whether the module calls the method after each election. Set it to false if your own code calls it.
   * Default: true, unless it is a route or a handler, or has a decorator such as `@Cron` or `@OnEvent`.
   */
  readonly autoStart?: boolean;
  /** Campaigns right after the provider's own `onModuleInit`, so that a bootstrap hook can wait for the method. Default false. */
  readonly startEarly?: boolean;
  /**
   * Without a call of the context's `progress()` for this long, its signal aborts, and another replica leads. It applies to
   * the whole term if the module starts the method, and otherwise to each call. Default: no limit.
   */
  readonly progressTimeoutMs?: number | undefined;
};

const checkOptions = optionCheck<LeaderOnlyOptions>('@LeaderOnly', {
  autoStart: FLAG,
  startEarly: FLAG,
  progressTimeoutMs: PROGRESS_TIMEOUT,
});

/**
 * Calls the method with a `LeaderContext` each time this replica wins the election. It must stop when the context's signal aborts.
 * It does not start a method that Nest calls, such as a route. Any other call runs only on the leader, and resolves to `undefined` elsewhere.
 */
export function LeaderOnly(name: string, options: LeaderOnlyOptions = {}): MethodDecorator {
  checkOptions(options);
  if (typeof name !== 'string' || name === '')
    throw new InvalidArgumentError('@LeaderOnly needs the name of an election', { details: { field: 'name' } });
  return (target, key, descriptor) => {
    const startEarly = options.startEarly ?? false;
    const limit = { progressTimeoutMs: options.progressTimeoutMs };
    const trigger: Trigger = { decorator: 'LeaderOnly', name, autoStart: options.autoStart, startEarly, limit };
    addTrigger(target, key, trigger);
    const wrap = (method: Method): object =>
      wrapMethod(method, ({ runtime, proceed }) =>
        runtime.campaign(name).ifLeading(labelOf(method.target, key), proceed, limit),
      );
    wrap({ target, key, descriptor });
    onOverride({ target, key, descriptor }, (override) => {
      // An override with triggers of its own has none of these.
      if (triggersOf(override.target, String(key)).includes(trigger)) wrap(override);
    });
  };
}
