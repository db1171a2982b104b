import { errorBody, type ErrorBody, type WatchMessage } from '@latchkey/contracts';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import { key, prefixRange, singleKey, type Command, type KeyRange } from '@latchkey/state-machine';
import { vi } from 'vitest';
import { microtasksDone, VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { PastValues } from '../../cluster/history/past-values.js';
import { ColdLog, putCommand } from '../../test-support/cold-log.js';
import type { SharedMessage } from '../shared-message.js';
import { WatchHub } from '../watch-hub.js';
import type { Watch, WatchSink } from '../watch.js';

const MAX_STEPS = 100_000;

type Wanted = { readonly range?: KeyRange; readonly from?: number | null; readonly withPrevious?: boolean };

export class Client implements WatchSink {
  isWritable = true;
  copiedBytes: number | undefined;
  maxMessageBytes: number | undefined;
  denied: ErrorBody | null = null;
  checkCount = 0;
  removalCount = 0;
  readonly messages: SharedMessage[] = [];
  onMessage = (_message: WatchMessage): void => undefined;
  watch!: Watch;

  deliver(_watch: Watch, message: SharedMessage): void {
    this.messages.push(message);
    this.onMessage(message.content);
  }

  *prepare(_message: SharedMessage): Steps {
    yield;
  }

  /** The revision of each event, and the type or the error code of each other message after `created`. */
  get seen(): readonly (number | string)[] {
    return this.messages.slice(1).flatMap<number | string>(({ content }) => {
      if (content.type !== 'events') return content.type === 'ended' ? content.error.code : content.type;
      return content.events.map((event) => (event.type === 'put' ? event.record.modRevision : event.revision));
    });
  }
}

/** A hub whose work advances by one `yield` at a time, so that a test can change the world at each. */
export class SteppedHub {
  readonly clock = new VirtualClock();
  readonly log = new ColdLog();
  readonly hub: WatchHub;
  /** Counts the jobs and the deferred calls. */
  startCount = 0;
  private readonly running: (() => boolean)[] = [];
  private readonly deferred: (() => void)[] = [];
  private isJumping = false;

  constructor() {
    const { clock, log } = this;
    const hold = <Result>(steps: Steps<Result>): Promise<Result> =>
      new Promise((resolve) => {
        this.startCount += 1;
        const advance = (): boolean => {
          const step = steps.next();
          if (step.done === true) resolve(step.value);
          return step.done === true;
        };
        if (!advance()) this.running.push(advance);
      });
    Object.assign(schedulerOf(clock), { share: hold, run: hold });
    clock.defer = (callback) => {
      this.startCount += 1;
      this.deferred.push(callback);
    };
    const past = new PastValues({ reader: log.machine, readRows: log.readRows, onCorrupt: vi.fn() });
    this.hub = new WatchHub({ clock, reader: log.machine, past });
    log.onApply((result) => this.isJumping || this.hub.applied(result));
  }

  open({ range = prefixRange('a'), from = null, withPrevious = false }: Wanted = {}, client = new Client()): Client {
    const denial = (): ErrorBody | null => {
      client.checkCount += 1;
      return client.denied;
    };
    const onRemoved = (): void => void (client.removalCount += 1);
    client.watch = this.hub.add({ id: 1, range, fromRevision: from, withPrevious, sink: client, denial, onRemoved });
    return client;
  }

  /** Writes a value of this size. Null deletes. */
  write(name = 'a', byteCount: number | null = 100): void {
    const deletion = { type: 'delete', range: singleKey(key(name)), expectedModRevision: null, wantPrevious: false };
    const command = byteCount === null ? deletion : { ...putCommand(name, 0), value: new Uint8Array(byteCount) };
    this.log.apply([command as Command]);
  }

  /** The hub hears of these writes only as of a snapshot. */
  jump(write: () => void): void {
    this.isJumping = true;
    write();
    this.isJumping = false;
    this.hub.replaced();
  }

  revoke(client: Client): void {
    client.denied = errorBody('PERMISSION_DENIED', 'revoked');
    this.hub.accessChanged();
  }

  /** Runs the oldest deferred call, or a step of one job. False if there is neither. */
  step(choice = 0): boolean {
    const at = choice % (this.running.length + Math.min(1, this.deferred.length));
    if (Number.isNaN(at)) return false;
    const job = this.running[at];
    if (job === undefined) this.deferred.shift()?.();
    else if (job()) this.running.splice(at, 1);
    return true;
  }

  /** Runs all work, or only until `condition` holds. */
  async settle(condition = (): boolean => false): Promise<void> {
    for (let count = 0; !condition(); count += 1) {
      if (count > MAX_STEPS) throw new Error('the hub spins');
      if (this.step()) continue;
      await microtasksDone();
      if (!this.step()) return;
    }
  }

  /** Lets time pass, and runs the work that follows. */
  async advance(ms: number): Promise<void> {
    await this.clock.advance(ms);
    await this.settle();
  }
}
