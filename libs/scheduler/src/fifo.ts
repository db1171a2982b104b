/** Consumed slots are removed from the array in bulk, once there are this many. Until then, they are reused. */
const COMPACT_AFTER = 1_024;

/** A first-in, first-out queue with cheap removal at the head. It is unbounded: its owner must enforce a limit. */
export class Fifo<Item> {
  private items: (Item | undefined)[] = [];
  private head = 0;
  private tail = 0;

  get size(): number {
    return this.tail - this.head;
  }

  push(item: Item): void {
    this.items[this.tail] = item;
    this.tail += 1;
  }

  peek(): Item | undefined {
    return this.head === this.tail ? undefined : this.items[this.head];
  }

  shift(): Item | undefined {
    if (this.head === this.tail) return undefined;
    const item = this.items[this.head];
    this.items[this.head] = undefined;
    this.head += 1;
    if (this.head >= COMPACT_AFTER && this.head >= this.size) this.keep(this.items.slice(this.head, this.tail));
    else if (this.head === this.tail) this.head = this.tail = 0;
    return item;
  }

  clear(): void {
    this.keep([]);
  }

  private keep(items: (Item | undefined)[]): void {
    this.items = items;
    this.head = 0;
    this.tail = items.length;
  }
}
