import type { RequestOf, RolloutAssignment, WatchFrame } from '@latchkey/contracts';
import { errorFromBody, hasCode } from '../../errors/latchkey-error.js';
import { CoalescedTask } from '../coalesced-task.js';
import { AssignmentTask, type TaskParts } from './assignment-task.js';
import { isOutage, Retries } from './retries.js';

const CONSEQUENCE = 'this instance cannot take part in checks and roll-outs';

type WatchParts = Omit<TaskParts, 'confirm'> & {
  /** The client is connected, and has a reader. */
  readonly isWanted: () => boolean;
  readonly accepted: () => Pick<RequestOf<'rolloutAssignments'>, 'accepted'>;
  readonly dropCandidates: () => void;
};

/** Follows what roll-outs ask of one session. The node only says that something may have changed; a read then gives all assignments. */
export class AssignmentWatch {
  /** Whether the cluster has said that it takes acceptances with renewals, and signals when it wants them sooner. */
  takesAccepted = false;
  readonly #reading = new CoalescedTask(() => this.#read());
  readonly #readRetries: Retries;
  readonly #openRetries: Retries;
  /**
   * The tasks, by roll-out and role. A failed one stays until the cluster has aborted its roll-out, so that it is not
   * started again.
   */
  readonly #tasks = new Map<string, AssignmentTask>();
  #watchId: number | null = null;
  #isStopped = false;

  constructor(private readonly parts: WatchParts) {
    this.#readRetries = new Retries(parts, CONSEQUENCE);
    this.#openRetries = new Retries(parts, CONSEQUENCE);
  }

  /** Opens the watch on this connection, unless it is open. */
  open(): void {
    if (this.#isStopped || this.#watchId !== null || !this.parts.isWanted()) return;
    const { id, result } = this.parts.requests.submit({ op: 'watchRollouts', lease: this.parts.lease.id });
    this.#watchId = id;
    result.then(
      () => {
        this.#openRetries.succeeded();
        return this.#reading.request();
      },
      (error: unknown) => this.#reopen(id, error),
    );
  }

  disconnected(): void {
    this.#watchId = null;
  }

  frame(frame: WatchFrame): void {
    for (const [watchId, message] of frame) {
      if (watchId !== this.#watchId) continue;
      if (message.type !== 'ended') void this.#reading.request();
      else if (message.error.code === 'LEASE_NOT_FOUND') this.parts.lease.lose('the cluster does not know it any more');
      else void this.#reopen(watchId, errorFromBody(message.error));
    }
  }

  /** Keeps a write waiting while the validators are at work. A roll-out has a longer limit of its own. */
  reportProgress(): void {
    const { requests, lease } = this.parts;
    const question = [...this.#tasks.values()].find(({ wantsDeclared }) => wantsDeclared === true);
    if (question !== undefined)
      requests.call({ op: 'rolloutHealth', lease: lease.id, id: question.id }).catch(() => undefined);
  }

  stop(): void {
    this.#isStopped = true;
    this.#watchId = null;
    this.#readRetries.wake();
    this.#openRetries.wake();
    this.#abandonTasks();
  }

  async #reopen(watchId: number, error: unknown): Promise<void> {
    if (this.#watchId !== watchId) return;
    this.#watchId = null;
    // A canary that is refused the watch would not hear of an abort.
    if (!isOutage(error) && this.#tasks.size > 0) void this.#reading.request();
    await this.#openRetries.failed(error);
    this.open();
  }

  async #read(): Promise<void> {
    const { requests, lease } = this.parts;
    while (!this.#isStopped) {
      try {
        const request = { op: 'rolloutAssignments', lease: lease.id } as const;
        // As late as possible, because the signal may have come right behind a change.
        const refresh = (): typeof request => ({ ...request, ...this.parts.accepted() });
        const { assignments, takesAccepted = false } = await requests.call(request, { refresh });
        this.takesAccepted = takesAccepted;
        this.#readRetries.succeeded();
        if (!this.#isStopped) this.#assign(assignments);
        return;
      } catch (error) {
        if (hasCode(error, 'LEASE_NOT_FOUND')) lease.lose('the cluster does not know it any more');
        if (this.#isStopped) return;
        if (!isOutage(error)) this.#abandonTasks();
        await this.#readRetries.failed(error);
      }
    }
  }

  #assign(assignments: readonly RolloutAssignment[]): void {
    const byKey = new Map(assignments.map((assignment) => [`${assignment.id} ${assignment.role}`, assignment]));
    for (const [key, task] of this.#tasks) {
      if (byKey.has(key)) continue;
      this.#tasks.delete(key);
      task.end();
    }
    for (const [key, assignment] of byKey) {
      this.#tasks.get(key)?.extend(assignment);
      if (this.#tasks.has(key)) continue;
      const task = new AssignmentTask({ ...this.parts, confirm: () => this.#reading.request() }, assignment);
      this.#tasks.set(key, task);
      task.start();
    }
  }

  #abandonTasks(): void {
    this.#assign([]);
    this.parts.dropCandidates();
  }
}
