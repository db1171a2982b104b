import { Inject, type OnApplicationBootstrap } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import type { Namespaces } from './config/config-source.js';
import type { Schedule } from './cron/schedule.js';
import { assertMethod, labelOf } from './method-wrapper.js';

const TRIGGERS = 'latchkey:triggers';
const APPLICATION = Symbol('application');
/** Marks the explorer's class, which this file cannot import. */
export const EXPLORER: unique symbol = Symbol('explorer');

/** A reason for the module to call a method. */
export type Trigger =
  | { readonly decorator: 'LeaderOnly'; readonly name: string; readonly autoStart: boolean }
  | { readonly decorator: 'CronOnce'; readonly name: string | undefined; readonly schedule: Schedule }
  | {
      readonly decorator: 'OnConfigChange';
      readonly namespace: Namespaces;
      readonly prefix: string;
      readonly reveal: boolean;
    }
  | HookTrigger;

export type HookTrigger = {
  readonly decorator: 'ApplyConfig' | 'ConfigHealth';
  readonly namespace: Namespaces;
  readonly path: string;
};

type BuiltListener = (instance: object, declaration: string) => void;
/** By application: the instances built so far, until the explorer listens. */
const built = new WeakMap<ModulesContainer, Parameters<BuiltListener>[] | BuiltListener>();

/** Stores the trigger on the prototype, where it survives decorators that replace the method. */
export function addTrigger(prototype: object, key: string | symbol, trigger: Trigger): void {
  assertMethod(trigger.decorator, prototype, key);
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
  if (Array.isArray(earlier)) for (const each of earlier) listener(...each);
}

function onBuilt(modules: ModulesContainer, instance: Partial<OnApplicationBootstrap>, declaration: string): void {
  const known = built.get(modules) ?? [];
  if (!Array.isArray(known)) return known(instance, declaration);
  const tokens = [...modules.values()].flatMap(({ providers }) => [...providers.keys()]);
  if (tokens.some((token) => typeof token === 'function' && EXPLORER in token))
    return void built.set(modules, [...known, [instance, declaration]]);
  // Fails the start rather than the build, so that a unit test can still call the method.
  instance.onApplicationBootstrap = (): never => {
    throw new Error(
      `${declaration} would never run: import LatchkeyModule.forRoot(), or LatchkeyTestingModule in a test`,
    );
  };
}
