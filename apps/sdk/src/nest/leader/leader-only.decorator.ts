import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import { optionCheck, FLAG } from '../../options/option-checks.js';
import { labelOf, whyNoMethod, wrapMethod } from '../method-wrapper.js';
import { addTrigger } from '../triggers.js';

export type LeaderOnlyOptions = {
  /** Whether the module calls the method after each election. Set it to false when `@Interval` or the like calls it. Default true. */
  readonly autoStart?: boolean;
  /** Campaigns right after the provider's own `onModuleInit`, so that a bootstrap hook can wait for the method. Default false. */
  readonly startEarly?: boolean;
};

const checkOptions = optionCheck<LeaderOnlyOptions>('@LeaderOnly', { autoStart: FLAG, startEarly: FLAG });

/**
 * Calls the method with a `LeaderContext` each time this replica wins the election. It must stop when the context's signal aborts.
 * Any other call runs only on the leader, and resolves to `undefined` elsewhere.
 */
export function LeaderOnly(name: string, options: LeaderOnlyOptions = {}): MethodDecorator {
  checkOptions(options);
  if (typeof name !== 'string' || name === '')
    throw new InvalidArgumentError('@LeaderOnly needs the name of an election', { details: { field: 'name' } });
  return (target, key, descriptor) => {
    const problem = whyNoMethod('LeaderOnly', target, key);
    if (problem !== null) throw new TypeError(problem);
    const startEarly = options.startEarly ?? false;
    addTrigger(target, key, { decorator: 'LeaderOnly', name, autoStart: options.autoStart ?? true, startEarly });
    wrapMethod({ target, key, descriptor }, ({ runtime, proceed }) =>
      runtime.campaign(name).ifLeading(labelOf(target, key), proceed),
    );
  };
}
