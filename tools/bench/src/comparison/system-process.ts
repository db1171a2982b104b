import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { SystemName } from '../peers/system.js';
import type { ComparisonSettings } from './comparison-settings.js';
import type { Sample } from './quantity.js';
import type { Stage } from './workload.js';

export const SYSTEM_COMMAND = 'compare-system';

export type SystemPlan = {
  readonly system: SystemName;
  readonly stage: Stage;
  readonly settings: ComparisonSettings;
  readonly dataFolder: string;
};

export type Step =
  | { readonly type: 'start'; readonly title: string }
  | { readonly type: 'turn'; readonly durationMs: number; readonly startAtMs?: number | undefined }
  | { readonly type: 'close' };

export type StepResult = { readonly samples: readonly Sample[] } | { readonly error: string };

/** One system's cluster and clients. */
export interface SystemRunner {
  /** One step at a time. */
  run(step: Step, signal: AbortSignal): Promise<readonly Sample[]>;
  /** Stops the servers and removes their data. */
  stop(): Promise<void>;
}

/** Runs a system's clients in a process of their own, so that their compiled code and garbage affect no other system. */
export class SystemProcess implements SystemRunner {
  readonly #child: ChildProcess;
  readonly #exited: Promise<StepResult>;

  constructor(plan: SystemPlan) {
    this.#child = fork(process.argv[1] ?? '', [SYSTEM_COMMAND, JSON.stringify(plan)]);
    this.#exited = new Promise((resolve) => {
      this.#child.once('exit', (code, signal) => resolve({ error: `its process ended with ${code ?? signal}` }));
    });
  }

  async run(step: Step, signal: AbortSignal): Promise<readonly Sample[]> {
    // A failed send means that the process has ended, which `#exited` reports.
    this.#child.send(step, () => undefined);
    const response = once(this.#child, 'message', { signal }).then(([message]) => message as StepResult);
    const result = await Promise.race([response, this.#exited]);
    if ('error' in result) throw new Error(result.error);
    return result.samples;
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGTERM');
    await this.#exited;
  }
}
