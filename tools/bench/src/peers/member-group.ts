import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Program, type Variables } from '../../../../test/support/launcher/program.js';
import type { Member } from './system.js';

export const MEMBER_COUNT = 3;
const STOP_LIMIT_MS = 15_000;

export type MemberPlan = {
  readonly id: string;
  readonly command: string;
  readonly arguments: readonly string[];
  readonly env?: Variables;
};

/** Processes that are one member each, with a directory of their own, and that can be started again on it. */
export class MemberGroup {
  readonly #processes = new Map<string, Program>();

  constructor(
    private readonly directory: string,
    private readonly plans: readonly MemberPlan[],
  ) {
    for (const { id } of plans) mkdirSync(join(directory, id), { recursive: true });
  }

  /** Starts every member that does not run. */
  revive(): Promise<void> {
    for (const plan of this.plans) {
      if (this.#processes.get(plan.id)?.runs === true) continue;
      const logFile = join(this.directory, `${plan.id}.log`);
      // Linux shares the CPU between sessions first (autogroup), and `latchkey up` gives each of its servers one.
      this.#processes.set(
        plan.id,
        new Program(plan.command, plan.arguments, { logFile, env: plan.env, detached: true }),
      );
    }
    return Promise.resolve();
  }

  running(): readonly Member[] {
    return this.plans.flatMap(({ id }) => {
      const member = this.#processes.get(id);
      return member?.runs === true ? [{ id, pid: Number(member.child.pid), otherPids: [] }] : [];
    });
  }

  /** @throws when one that was started has ended */
  assertAllRun(): void {
    for (const member of this.#processes.values()) member.assertRuns();
  }

  async halt(): Promise<void> {
    const members = [...this.#processes.values()];
    // A paused process would not handle the signal.
    for (const { child } of members) child.kill('SIGCONT');
    const killLater = setTimeout(() => void this.kill(), STOP_LIMIT_MS);
    await Promise.all(members.map((member) => member.stop()));
    clearTimeout(killLater);
  }

  async kill(): Promise<void> {
    await Promise.all([...this.#processes.values()].map((member) => member.stop('SIGKILL')));
  }
}
