import type { RunPolicy } from '../cron/cron-definition.js';
import { Inject } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import type { PartitionOptions } from '../partitions/partition-options.js';
import type { LatchkeyRuntime } from './application/latchkey.runtime.js';
import type { Namespaces } from './config/config-source.js';
import { logger } from './logging.js';
import { labelOf, whyNoMethod } from './method-wrapper.js';

const TRIGGERS = 'latchkey:triggers';
const APPLICATION = Symbol('application');
/** Marks the explorer's class, which this file cannot import. */
export const EXPLORER: unique symbol = Symbol('explorer');

/** A reason for the module to call a method. */
export type Trigger =
  | {
      readonly decorator: 'LeaderOnly';
      readonly name: string;
      /** Discovery fills in the default, which depends on the method's other decorators. */
      readonly autoStart: boolean | undefined;
      readonly startEarly: boolean;
      readonly limit: { readonly progressTimeoutMs: number | undefined };
    }
  | CronTrigger
  | {
      readonly decorator: 'Partitioned';
      readonly group: string;
      readonly optionsOf: (provider: object) => PartitionOptions;
    }
  | {
      readonly decorator: 'OnConfigChange';
      readonly namespace: Namespaces;
      readonly prefix: string;
      readonly reveal: boolean;
    }
  | HookTrigger;

export type CronTrigger = {
  readonly decorator: 'CronOnce';
  readonly name: string | undefined;
  /** `Class.method` before `mixin()` could rename the class. */
  readonly declaredAs: string;
  readonly expressionOf: (provider: object) => string;
  readonly timeZone: string;
  readonly policy: RunPolicy;
  readonly isDisabled: () => boolean;
};

export type HookTrigger = {
  readonly decorator: 'ApplyConfig' | 'ConfigHealth';
  readonly namespace: Namespaces;
  readonly path: string;
};

export const isHook = (trigger: Trigger): trigger is HookTrigger =>
  trigger.decorator === 'ApplyConfig' || trigger.decorator === 'ConfigHealth';

export const isLedElsewhere = (trigger: Trigger, runtime: LatchkeyRuntime): boolean =>
  trigger.decorator === 'LeaderOnly' && !runtime.campaign(trigger.name).isLeading;

type BuiltListener = (instance: object) => void;
/** For each application, the instances built so far, or the explorer's listener once it has one. */
const built = new WeakMap<ModulesContainer, object[] | BuiltListener>();

/** Stores the trigger on the prototype, where it survives decorators that replace the method. */
export function addTrigger(prototype: object, key: string | symbol, trigger: Trigger): void {
  const problem = whyNoMethod(trigger.decorator, prototype, key);
  if (problem !== null) throw new TypeError(problem);
  const declaration = `@${trigger.decorator} on ${labelOf(prototype, key)}`;
  if (typeof key === 'symbol') throw new TypeError(`${declaration} needs a method whose name is not a symbol`);
  const others: readonly Trigger[] = Reflect.getOwnMetadata(TRIGGERS, prototype, key) ?? [];
  Reflect.defineMetadata(TRIGGERS, [...others, trigger], prototype, key);
  if (APPLICATION in prototype) return;
  // Nest assigns this property whenever it builds the class, also where discovery does not look, and also without LatchkeyModule.
  Inject(ModulesContainer)(prototype, APPLICATION);
  Object.defineProperty(prototype, APPLICATION, {
    set(this: object, modules: ModulesContainer): void {
      onBuilt(modules, this, declaration);
    },
  });
}

export function triggersOf(prototype: object, key: string): readonly Trigger[] {
  return Reflect.getMetadata(TRIGGERS, prototype, key) ?? [];
}

/** Reports every instance with a trigger that Nest has built or will build. */
export function watchBuilt(modules: ModulesContainer, listener: BuiltListener): void {
  const earlier = built.get(modules);
  built.set(modules, listener);
  if (Array.isArray(earlier)) for (const instance of earlier) listener(instance);
}

function onBuilt(modules: ModulesContainer, instance: object, declaration: string): void {
  const known = built.get(modules) ?? [];
  if (!Array.isArray(known)) return known(instance);
  const tokens = [...modules.values()].flatMap(({ providers }) => [...providers.keys()]);
  if (tokens.some((token) => typeof token === 'function' && EXPLORER in token))
    return void built.set(modules, [...known, instance]);
  // Not an error: a unit test calls the method itself, and Nest's testing logger hides warnings.
  logger.warn(`${declaration} will never run: import LatchkeyModule.forRoot(), or LatchkeyTestingModule in a test`);
}
