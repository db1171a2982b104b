import { contains, key, prefixRange, singleKey, type KeyRange } from '@latchkey/state-machine';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import { LARGE_MESSAGE_BYTES } from './shared-message.js';
import { Client, SteppedHub } from './test-support/stepped-hub.js';
import { PROGRESS_INTERVAL_MS } from './watch-hub.js';

const KEYS = ['a', 'ab', 'b'];
const RANGES: readonly KeyRange[] = [
  singleKey(key('a')),
  prefixRange('a'),
  singleKey(key('b')),
  { start: 'a', end: null },
];
const SIZES = [100, 100, 100, null, LARGE_MESSAGE_BYTES];
const ACTIONS = { write: 5, step: 10, open: 3, close: 1, revoke: 1, block: 2, jump: 1, save: 1, wait: 1, settle: 1 };

type Action = keyof typeof ACTIONS;

const pick = <Item>(items: readonly Item[], choice: number): Item => items[choice % items.length] as Item;

/** Checks each message when it is delivered, and collects the violations. */
class Story extends SteppedHub {
  readonly wrong: string[] = [];
  private readonly writes: { readonly name: string; readonly revision: number }[] = [];
  private readonly clients: { readonly client: Client; readonly owed: () => number[] }[] = [];

  async act(action: Action, choice: number): Promise<void> {
    const client = this.clients[choice % this.clients.length]?.client;
    if (action === 'write') this.record(choice);
    else if (action === 'step') for (let count = 0; count <= choice % 4; count += 1) this.step(choice >> 2);
    else if (action === 'open') this.add(choice);
    else if (action === 'jump') this.jump(() => choice % 3 > 0 && this.record(choice >> 2));
    else if (action === 'save') this.log.save();
    else if (action === 'wait') await this.wait();
    else if (action === 'settle') await this.expectDelivered();
    else if (client === undefined) return;
    else if (action === 'close') this.hub.remove(client.watch);
    else if (action === 'revoke') this.revoke(client);
    else if ((client.isWritable = !client.isWritable)) this.hub.writable();
    if (choice % 2 === 0) await microtasksDone();
  }

  unblockAll(): void {
    const blocked = this.clients.filter(({ client }) => !client.isWritable);
    for (const { client } of blocked) client.isWritable = true;
    if (blocked.length > 0) this.hub.writable();
  }

  async expectDelivered(): Promise<void> {
    await this.settle();
    for (const { client, owed } of this.clients) {
      const { isOver, behindSinceMs } = client.watch;
      if (client.denied !== null && !isOver) this.wrong.push('a revoked watch is open');
      if (client.removalCount !== Number(isOver)) this.wrong.push(`removed ${client.removalCount} times`);
      if (!isOver && client.isWritable && (owed().length > 0 || behindSinceMs !== null)) this.wrong.push('left behind');
    }
    expect(this.hub.size).toBe(this.clients.filter(({ client }) => !client.watch.isOver).length);
  }

  private async wait(): Promise<void> {
    this.clock.freeze(PROGRESS_INTERVAL_MS);
    await this.clock.advance(0);
  }

  private record(choice: number): void {
    const [name, before] = [pick(KEYS, choice), this.log.machine.revision];
    this.write(name, pick(SIZES, choice));
    if (this.log.machine.revision > before) this.writes.push({ name, revision: before + 1 });
  }

  private add(choice: number): void {
    const { revision } = this.log.machine;
    const [range, from] = [pick(RANGES, choice), pick([null, null, 1, revision, revision + 2], choice)];
    const client = new Client();
    let [next, hasEnded] = [from ?? revision + 1, false];
    const owed = (): number[] =>
      this.writes.filter((each) => each.revision >= next && contains(range, each.name)).map((each) => each.revision);
    client.onMessage = (message) => {
      const isGone = client.denied !== null || client.removalCount > 0;
      if (hasEnded || (isGone && message.type !== 'ended')) this.wrong.push(`${message.type} after the end`);
      hasEnded ||= message.type === 'ended';
      if (message.type !== 'events' && message.type !== 'progress') return;
      const got = message.type === 'events' ? client.seen.slice(-message.events.length) : [];
      const due = owed().filter((each) => each <= message.revision);
      if (got.join() !== due.join() || message.revision < next - 1)
        this.wrong.push(`got ${got.join()}, not ${due.join()}`);
      next = message.revision + 1;
    };
    this.clients.push({ client: this.open({ range, from, withPrevious: choice % 3 === 0 }, client), owed });
  }
}

it('gives a watch each revision once, in order and only while it is allowed, whatever happens between two steps', async () => {
  const actions = Object.entries(ACTIONS).flatMap(([action, weight]) =>
    Array.from({ length: weight }, () => action as Action),
  );
  const scripts = fc.array(fc.noBias(fc.tuple(fc.constantFrom(...actions), fc.nat(959))), {
    minLength: 50,
    maxLength: 70,
  });
  const property = fc.property(scripts, async (script) => {
    const story = new Story();
    for (const [action, choice] of script) await story.act(action, choice);
    story.unblockAll();
    await story.expectDelivered();
    expect(story.wrong).toEqual([]);
  });
  await fc.assert(property, { numRuns: 120 });
});
