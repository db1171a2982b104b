import { describe, expect, it } from 'vitest';
import { bytesOfOldObjects, collectWholeHeap } from '../../../../test/support/heap.js';
import { streamFrom } from './watch-stream.js';

const MANY = 100_000;
const FEW_BYTES = 2 * 1024 * 1024;

/** A source that gives a batch of numbers whenever the story says so. Nothing is made of 0, and of a negative one nothing can be. */
function sourceOfNumbers() {
  const pulls: ((batch: readonly number[] | null) => void)[] = [];
  const source = {
    stops: 0,
    pull: () => new Promise<readonly number[] | null>((resolve) => pulls.push(resolve)),
    itemOf: (part: number) => {
      if (part < 0) throw new Error(`no item of ${part}`);
      return part === 0 ? null : `item ${part}`;
    },
    stop: () => {
      source.stops += 1;
    },
    opened: () => Promise.resolve(),
    /** The oldest pull that waits gets it. */
    give: (batch: readonly number[] | null) => pulls.shift()?.(batch),
    get pullsWaiting() {
      return pulls.length;
    },
  };
  return source;
}

/** A stream of which the first item has been asked for, and its source has given a batch. */
async function begunWith(batch: readonly number[]) {
  const source = sourceOfNumbers();
  const stream = streamFrom(source);
  const first = stream.next();
  await settled();
  source.give(batch);
  return { source, stream, first: await first };
}

const settled = () => new Promise((resolve) => setImmediate(resolve));

describe('a stream over a source of batches', () => {
  it('answers calls in the order in which they came, one item each, whatever the batches are', async () => {
    const source = sourceOfNumbers();
    const stream = streamFrom(source);
    const answers = [stream.next(), stream.next(), stream.next(), stream.next()];
    await settled();
    source.give([1, 2]);
    await settled();
    source.give([0, 0]);
    await settled();
    source.give([3, 4, 5]);
    const items = await Promise.all([...answers, stream.next()]);
    expect(items.map(({ value }) => value)).toEqual(['item 1', 'item 2', 'item 3', 'item 4', 'item 5']);
  });

  it('asks its source for nothing while there is an item at hand, and never for two batches at once', async () => {
    const { source, stream } = await begunWith([1, 2]);
    await stream.next();
    expect(source.pullsWaiting).toBe(0);
    void stream.next();
    void stream.next();
    await settled();
    expect(source.pullsWaiting).toBe(1);
  });

  it('holds nothing of what its source gave in vain, however long a reader waits', async () => {
    collectWholeHeap();
    const bytesBefore = bytesOfOldObjects();
    let heldBytes = Number.NaN;
    let pulls = 0;
    const pull = async (): Promise<readonly number[]> => {
      pulls += 1;
      if (pulls <= MANY) return [0];
      collectWholeHeap();
      heldBytes = bytesOfOldObjects() - bytesBefore;
      return [1];
    };
    const item = await streamFrom({ ...sourceOfNumbers(), pull }).next();
    expect(item.value).toBe('item 1');
    expect(heldBytes).toBeLessThan(FEW_BYTES);
  });

  it('ends with an item that cannot be made, after those before it, and stops its source', async () => {
    const { source, stream, first } = await begunWith([1, -2, 3]);
    expect(first).toEqual({ done: false, value: 'item 1' });
    await expect(stream.next()).rejects.toThrow('no item of -2');
    expect(await stream.next()).toEqual({ done: true, value: undefined });
    expect(source.stops).toBe(1);
  });

  it('hands out nothing more once its reader has left, and its source is told', async () => {
    const { source, stream } = await begunWith([1, 2]);
    await stream.return();
    expect(await stream.next()).toEqual({ done: true, value: undefined });
    expect(source).toMatchObject({ stops: 1, pullsWaiting: 0 });
  });

  it('is over when its source is', async () => {
    const source = sourceOfNumbers();
    const stream = streamFrom(source);
    const answers = [stream.next(), stream.next()];
    await settled();
    source.give(null);
    expect(await Promise.all(answers)).toEqual([
      { done: true, value: undefined },
      { done: true, value: undefined },
    ]);
  });
});
