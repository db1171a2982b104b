import type { DiscoveryService, MetadataScanner } from '@nestjs/core';
import { hasOtherCaller, isCalledOnce } from '../leader/other-callers.js';
import { logger } from '../logging.js';
import { labelOf } from '../method-wrapper.js';
import { isHook, triggersOf, type Trigger } from '../triggers.js';

export type DecoratedMethod = {
  readonly trigger: Trigger;
  readonly key: string;
  /** `Class.method`. */
  readonly label: string;
};

export type Declaration = DecoratedMethod & {
  readonly instance: object;
  readonly moduleName: string;
  readonly call: (argument: unknown) => unknown;
};

type Wrapper = ReturnType<DiscoveryService['getProviders']>[number];

export const describeMethod = ({ trigger, label }: DecoratedMethod): string => `@${trigger.decorator} on ${label}`;

/** The providers and controllers of the application, each instance once. */
export function instancesOf(discovery: DiscoveryService): ReadonlyMap<object, Wrapper> {
  const instances = new Map<object, Wrapper>();
  for (const wrapper of [...discovery.getProviders(), ...discovery.getControllers()]) {
    const { token } = wrapper;
    // A request-scoped factory has not been called yet, so its token is all that tells what it builds.
    const isUnbuilt = !wrapper.instance && typeof token === 'function' && !wrapper.isDependencyTreeStatic();
    const instance: unknown = isUnbuilt ? Object.create(token.prototype ?? null) : wrapper.instance;
    if (typeof instance === 'object' && instance !== null && !instances.has(instance)) instances.set(instance, wrapper);
  }
  return instances;
}

export function decoratedMethodsOf(instance: object, scanner: MetadataScanner): readonly DecoratedMethod[] {
  const prototype: object = Object.getPrototypeOf(instance);
  return scanner.getAllMethodNames(prototype).flatMap((key) =>
    triggersOf(prototype, key).map((declared) => {
      const trigger =
        declared.decorator === 'LeaderOnly'
          ? { ...declared, autoStart: declared.autoStart ?? !hasOtherCaller(prototype, key) }
          : declared;
      return { trigger, key, label: labelOf(prototype, key) };
    }),
  );
}

/** @throws Error naming a declaration that could not work */
export function declarationsOf(instances: ReadonlyMap<object, Wrapper>, scanner: MetadataScanner): Declaration[] {
  const declarations: Declaration[] = [];
  for (const [instance, wrapper] of instances) {
    for (const method of decoratedMethodsOf(instance, scanner)) {
      const { trigger, key } = method;
      if (isCalledByModule(trigger) && (wrapper.isTransient || !wrapper.isDependencyTreeStatic()))
        throw new Error(`${describeMethod(method)} needs a singleton, not a request-scoped or transient provider`);
      if (trigger.decorator === 'LeaderOnly' && !trigger.autoStart && isCalledOnce(instance, key))
        throw new Error(
          `${describeMethod(method)} might never run, because @Timeout calls it once, when another replica may lead. Remove @Timeout and autoStart to run it after each election, or use runOnce()`,
        );
      const call = (argument: unknown): unknown => wrapper.instance[key](argument);
      declarations.push({ ...method, instance, moduleName: wrapper.host?.name ?? 'a module', call });
    }
  }
  warnOfRepeatedLeaders(declarations);
  warnOfLeaderOnlyHooks(declarations);
  return declarations;
}

export const isCalledByModule = (trigger: Trigger): boolean =>
  trigger.decorator !== 'LeaderOnly' || trigger.autoStart === true;

/**
 * Warns of a `@LeaderOnly` method that several instances run. It is allowed, because they may be configured for
 * different work.
 */
function warnOfRepeatedLeaders(declarations: readonly Declaration[]): void {
  const started = declarations.filter(({ trigger }) => trigger.decorator === 'LeaderOnly' && trigger.autoStart);
  for (const { label, instance, moduleName } of started) {
    const first = started.find((each) => each.label === label && each.instance.constructor === instance.constructor);
    if (first !== undefined && first.instance !== instance)
      logger.warn(`@LeaderOnly on ${label} runs once for each instance: in ${first.moduleName} and in ${moduleName}`);
  }
}

function warnOfLeaderOnlyHooks(declarations: readonly Declaration[]): void {
  for (const hook of declarations.filter(({ trigger }) => isHook(trigger)))
    if (triggersOf(hook.instance, hook.key).some(({ decorator }) => decorator === 'LeaderOnly'))
      logger.warn(
        `${describeMethod(hook)} is also @LeaderOnly, so the other replicas pass a roll-out without running it`,
      );
}
