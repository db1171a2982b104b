import { optionCheck } from '../../options/option-checks.js';
import { checkGroup, PARTITION_RULES, type PartitionOptions } from '../../partitions/partition-options.js';
import { addTrigger } from '../triggers.js';

export type PartitionedOptions<Provider = unknown> = Omit<PartitionOptions, 'names' | 'logger'> & {
  /** The partitions, or a function that gets the provider and lists them. */
  readonly names?: Iterable<string> | ((provider: Provider) => Iterable<string> | Promise<Iterable<string>>);
};

const checkOptions = optionCheck<Omit<PartitionOptions, 'logger' | 'names'> & { readonly names?: unknown }>(
  '@Partitioned',
  PARTITION_RULES,
);

/**
 * Calls the method with a `PartitionContext` for each partition that this replica gets. It must stop when the context's signal aborts.
 * @param options a function is called with the provider when the application starts
 */
export function Partitioned<Provider>(
  group: string,
  options: PartitionedOptions<Provider> | ((provider: Provider) => PartitionedOptions<Provider>),
): MethodDecorator {
  checkGroup(group);
  if (typeof options !== 'function') checkOptions(options);
  const optionsOf = (instance: object): PartitionOptions => {
    // It is an instance of the decorated class.
    const provider = instance as Provider;
    const { names, ...others } = typeof options === 'function' ? checkOptions(options(provider)) : options;
    return { ...others, names: typeof names === 'function' ? () => names.call(provider, provider) : names };
  };
  return (target, key) => addTrigger(target, key, { decorator: 'Partitioned', group, optionsOf });
}
