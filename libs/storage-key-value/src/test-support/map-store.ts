import type { KeyValueChange, KeyValueCondition, KeyValuePair, KeyValueRange, KeyValueStore } from '../index.js';

type Write = () => boolean;

/** A key-value store in memory. Several adapters on one instance stand for several processes. */
export class MapStore implements KeyValueStore {
  /** By key in Latin-1, which sorts as the bytes do. */
  data = new Map<string, Buffer>();
  /** Decides whether and when a write takes effect. */
  intercept: (write: Write, changes: readonly KeyValueChange[]) => boolean | Promise<boolean> = (write) => write();

  /** The write with this ordinal, counted from now, throws before or after it has taken effect. */
  failWrite(ordinal: number, isWritten: boolean): void {
    let count = 0;
    this.intercept = (write) => {
      if ((count += 1) !== ordinal) return write();
      if (isWritten) write();
      throw new Error('the disk is full');
    };
  }

  get(keys: readonly Buffer[]): (Buffer | undefined)[] {
    return keys.map((key) => this.data.get(key.toString('latin1')));
  }

  scan({ start, end, limit }: KeyValueRange): KeyValuePair[] {
    const [first, last] = [start.toString('latin1'), end.toString('latin1')];
    return [...this.data]
      .filter(([key]) => key >= first && key < last)
      .toSorted(([one], [other]) => (one < other ? -1 : 1))
      .slice(0, limit)
      .map(([key, value]) => ({ key: Buffer.from(key, 'latin1'), value }));
  }

  write(changes: readonly KeyValueChange[], condition: KeyValueCondition): boolean | Promise<boolean> {
    return this.intercept(() => {
      const [found] = this.get([condition.key]);
      if (found?.toString('hex') !== condition.value?.toString('hex')) return false;
      for (const { key, value } of changes) {
        if (value === null) this.data.delete(key.toString('latin1'));
        else this.data.set(key.toString('latin1'), value);
      }
      return true;
    }, changes);
  }
}
