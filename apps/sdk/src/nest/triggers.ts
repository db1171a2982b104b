import type { Namespaces } from './config/config-source.js';
import type { Schedule } from './cron/cron-job.js';

const TRIGGERS = 'latchkey:triggers';

/** A reason for the module to call a method. */
export type Trigger =
  | { readonly decorator: 'LeaderOnly'; readonly name: string; readonly autoStart: boolean }
  | { readonly decorator: 'CronOnce'; readonly name: string | undefined; readonly schedule: Schedule }
  | {
      readonly decorator: 'OnConfigChange';
      readonly namespace: Namespaces;
      readonly prefix: string;
      readonly reveal: boolean;
    };

/** Stores the trigger on the prototype, where it survives decorators that replace the method. */
export function addTrigger(prototype: object, key: string | symbol, trigger: Trigger): void {
  const others: readonly Trigger[] = Reflect.getOwnMetadata(TRIGGERS, prototype, key) ?? [];
  Reflect.defineMetadata(TRIGGERS, [...others, trigger], prototype, key);
}

export function triggersOf(prototype: object, key: string): readonly Trigger[] {
  return Reflect.getMetadata(TRIGGERS, prototype, key) ?? [];
}
