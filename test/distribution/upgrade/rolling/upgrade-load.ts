import { setTimeout as pause } from 'node:timers/promises';
import type { Latchkey, connect } from '@latchkey/sdk';
import { expect } from 'vitest';
import { Load } from '../../../support/load.js';
import { waitFor } from '../../../support/wait-for.js';

const PATIENCE_MS = 60_000;
const PAUSE_MS = 50;
const ROUNDS_PER_STEP = 12;

/** Lock, write and watch load, with one client for each given SDK build. */
export class UpgradeLoad extends Load {
  private readonly written: number[] = [];
  private readonly watched: number[][] = [];
  private readonly tokens: number[] = [];
  private readonly lockChecks: (() => Promise<void>)[] = [];
  private holders = 0;

  async addClient(connectWith: typeof connect, endpoints: readonly string[]): Promise<void> {
    const client = await connectWith({ endpoints, requestTimeoutMs: PATIENCE_MS, sessionTtlMs: 30_000 });
    const name = `client-${this.clients.push(client)}`;
    const held = await client.lock(name).acquire();
    this.lockChecks.push(async () => {
      held.assertHeld();
      expect(await client.lock(name).inspect()).toMatchObject({ holders: [{ fencingToken: held.fencingToken }] });
    });
    this.watch(client).catch((error: unknown) => this.failures.push(error));
    const steps = [
      async () => this.written.push((await client.config('load').set(name, this.written.length)).revision),
      () => client.lock('contended').run(({ fencingToken }) => this.criticalSection(fencingToken)),
    ];
    for (const step of steps) this.repeat(step, () => PAUSE_MS);
  }

  /** Waits until writes and lock grants have both gone on for a while. */
  async progress(): Promise<void> {
    const lists = [this.written, this.tokens].map((list) => ({ list, wanted: list.length + ROUNDS_PER_STEP }));
    await waitFor(
      'the load to go on',
      () => lists.every(({ list, wanted }) => list.length >= wanted) || null,
      PATIENCE_MS,
    );
    expect(this.failures).toEqual([]);
  }

  /** Starts no calls during `check`, so that all nodes reach the same log index. */
  async whilePaused(check: () => Promise<void>): Promise<void> {
    this.isPaused = true;
    await check();
    this.isPaused = false;
  }

  /** Checks that no call failed, no lock was lost, and every watch saw each write once and in order. */
  async stopAndCheck(): Promise<void> {
    await this.quiet();
    for (const check of this.lockChecks) await check();
    expect(this.tokens).toEqual(ascending(this.tokens));
    for (const seen of this.watched) await expect.poll(() => seen).toEqual(ascending(this.written));
    expect(this.failures).toEqual([]);
  }

  private async watch(client: Latchkey): Promise<void> {
    const seen: number[] = [];
    this.watched.push(seen);
    for await (const event of client.kv.watch({ prefix: 'config/load/' }, { fromRevision: 1 }))
      seen.push(event.revision);
  }

  private async criticalSection(fencingToken: number): Promise<void> {
    this.tokens.push(fencingToken);
    this.holders += 1;
    await pause(PAUSE_MS);
    this.holders -= 1;
    expect(this.holders).toBe(0);
  }
}

const ascending = (numbers: readonly number[]): number[] => [...new Set(numbers)].sort((left, right) => left - right);
