import type { ClientCore } from '../client-core.js';

type StartedWork = { readonly label: string; stop(mode: 'stop' | 'wait'): Promise<void> };

const BY_CLIENT = new WeakMap<ClientCore, Set<StartedWork>>();

/** Lets the Nest module find a job or group that a provider has started. Call the result when it has ended. */
export function addStartedWork(core: ClientCore, work: StartedWork): () => void {
  const started = BY_CLIENT.get(core) ?? new Set();
  BY_CLIENT.set(core, started.add(work));
  return () => void started.delete(work);
}

export const startedWorkOf = (core: ClientCore): readonly StartedWork[] => [...(BY_CLIENT.get(core) ?? [])];
