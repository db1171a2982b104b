import { Logger, type ModuleMetadata } from '@nestjs/common';
import { Test, type TestingModule } from '@nestjs/testing';
import { createTestCluster, type TestCluster } from '@latchkey/testing';
import { afterEach, beforeEach, vi } from 'vitest';
import { LatchkeyModule, type LatchkeyModuleOptions } from '../index.js';

export let cluster: TestCluster;
/** Warnings and errors, apart from those about the connection. */
export const logged: string[] = [];
export const connectionLog: string[] = [];
const ABOUT_CONNECTION = /^(connected to|disconnected from|lost the session|cannot renew|no node responds)/;
const replicas: TestingModule[] = [];

/** Gives each test of the calling file a new `cluster`. */
export function useReplicas(): void {
  beforeEach(async () => {
    cluster = await createTestCluster();
    logged.length = 0;
    connectionLog.length = 0;
    for (const level of ['log', 'warn', 'error'] as const)
      vi.spyOn(Logger.prototype, level).mockImplementation((message: unknown) => {
        if (ABOUT_CONNECTION.test(String(message))) connectionLog.push(String(message));
        else if (level !== 'log') logged.push(String(message));
      });
  });

  afterEach(async () => {
    vi.useRealTimers();
    for (const replica of replicas.splice(0)) await replica.close();
    await cluster.close();
  });
}

export async function useAuthentication(): Promise<void> {
  await cluster.close();
  cluster = await createTestCluster({ auth: true });
}

export async function startReplica(
  metadata: ModuleMetadata,
  options: Partial<LatchkeyModuleOptions> = {},
): Promise<TestingModule> {
  const imports = [LatchkeyModule.forRoot({ ...cluster.connectOptions, ...options }), ...(metadata.imports ?? [])];
  const replica = await Test.createTestingModule({ ...metadata, imports }).compile();
  replicas.push(replica);
  return replica.init();
}

/** Holds work at `await gate.pass()` until it is opened. */
export class Gate {
  arrivals = 0;
  open: () => void = () => undefined;
  readonly #opened = new Promise<void>((resolve) => (this.open = resolve));

  readonly pass = (): Promise<void> => {
    this.arrivals += 1;
    return this.#opened;
  };

  async reachedBy(count: number): Promise<void> {
    await vi.waitUntil(() => this.arrivals >= count, { timeout: 60_000, interval: 10 });
  }
}
