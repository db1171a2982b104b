import { channel, type Channel } from 'node:diagnostics_channel';
import type { CronRunEvent, DiagnosticEvents } from './events.js';

/** The two channels of one kind of event. Not Node's `TracingChannel`, which is experimental and encloses only a function call. */
export class ChannelPair<Name extends keyof DiagnosticEvents> {
  readonly #start: Channel;
  readonly #end: Channel;

  constructor(name: Name) {
    this.#start = channel(`latchkey:${name}:start`);
    this.#end = channel(`latchkey:${name}:end`);
  }

  get hasSubscribers(): boolean {
    return this.#start.hasSubscribers || this.#end.hasSubscribers;
  }

  start(event: DiagnosticEvents[Name]): void {
    this.#start.publish(event);
  }

  end(event: DiagnosticEvents[Name]): void {
    this.#end.publish(event);
  }

  /**
   * Subscribes to both channels, and returns a function that unsubscribes. `started` returns what to do at the end of
   * that event. Events that are still open on unsubscribing get their end too.
   */
  follow(started: (event: DiagnosticEvents[Name]) => () => void): () => void {
    const open = new WeakMap<object, () => void>();
    let openCount = 0;
    let isUndone = false;
    const onStart = (message: unknown): void => {
      // Only `start` publishes on this channel.
      const event = message as DiagnosticEvents[Name];
      open.set(event, started(event));
      openCount += 1;
    };
    const onEnd = (event: unknown): void => {
      const ended = open.get(Object(event));
      if (ended === undefined) return;
      ended();
      openCount -= 1;
      // Later, because Bun skips the next subscriber of a message if one leaves during it.
      if (isUndone && openCount === 0) queueMicrotask(() => this.#end.unsubscribe(onEnd));
    };
    this.#start.subscribe(onStart);
    this.#end.subscribe(onEnd);
    return () => {
      isUndone = true;
      this.#start.unsubscribe(onStart);
      if (openCount === 0) this.#end.unsubscribe(onEnd);
    };
  }
}

export const LOCK_WAIT: ChannelPair<'lock.wait'> = new ChannelPair('lock.wait');
export const LOCK_HOLD: ChannelPair<'lock.hold'> = new ChannelPair('lock.hold');
export const CRON_RUN: ChannelPair<'cron.run'> = new ChannelPair('cron.run');
export const PARTITION_MEMBER: ChannelPair<'partition.member'> = new ChannelPair('partition.member');
export const PARTITION_RUN: ChannelPair<'partition.run'> = new ChannelPair('partition.run');
export const CONFIG_WRITE: ChannelPair<'config.write'> = new ChannelPair('config.write');
export const CONFIG_LIVE: ChannelPair<'config.live'> = new ChannelPair('config.live');

export async function observeCronRun(
  event: CronRunEvent,
  isInterrupted: () => boolean,
  run: () => Promise<unknown>,
): Promise<void> {
  CRON_RUN.start(event);
  try {
    await (event.around === undefined ? run() : event.around(run));
  } catch (error) {
    event.error = error;
    throw error;
  } finally {
    if (isInterrupted()) event.isInterrupted = true;
    CRON_RUN.end(event);
  }
}
