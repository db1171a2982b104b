import { addTrigger } from '../triggers.js';
import type { Namespaces } from './config-source.js';

/**
 * Makes the method an `apply` hook of the settings that `LatchkeyModule.forFeature` has registered under this namespace and path. It gets
 * the present value when the application starts, and then each new one. If it throws, the start fails or the value is rejected.
 */
export function ApplyConfig(namespace: Namespaces, path: string = ''): MethodDecorator {
  return (target, key) => addTrigger(target, key, { decorator: 'ApplyConfig', namespace, path });
}

/** Makes the method a `health` hook of such settings: while this replica is a canary, false or a throw aborts the roll-out. */
export function ConfigHealth(namespace: Namespaces, path: string = ''): MethodDecorator {
  return (target, key) => addTrigger(target, key, { decorator: 'ConfigHealth', namespace, path });
}
