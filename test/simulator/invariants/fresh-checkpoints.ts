import type { PartitionKeys } from '@latchkey/contracts';
import type { ApplyResult, KeyRecord } from '@latchkey/state-machine';
import type { Report } from './invariant.js';

/** `serial` grows with every save of a member. */
export type Position = { readonly name: string; readonly fencingToken: number; readonly serial: number };

/** Only a partition's holder stores its checkpoint, in the order of its saves, and a handler starts from the last one. */
export class FreshCheckpoints {
  /** The fencing token of each holder and waiter, by the key of its queue entry. */
  private readonly queued = new Map<string, number>();
  private readonly stored = new Map<string, Position>();
  private readonly confirmed = new Map<string, Position>();

  constructor(
    private readonly report: Report,
    private readonly keys: PartitionKeys,
  ) {}

  holderOf(name: string): { readonly key: string; readonly fencingToken: number } | null {
    const queue = `locks/${this.keys.lockOf(name)}/`;
    for (const [key, fencingToken] of this.queued) if (key.startsWith(queue)) return { key, fencingToken };
    return null;
  }

  committed({ revisions }: ApplyResult): void {
    for (const event of revisions.flatMap(({ events }) => events)) {
      if (event.type === 'put') this.written(event.record);
      else this.queued.delete(event.key);
    }
  }

  /** A call of `save` has resolved. */
  saved(position: Position): void {
    const { name } = position;
    if (isBefore(this.stored.get(name), position)) this.report(`${textOf(position)} was confirmed, but not stored`);
    if (isBefore(this.confirmed.get(name), position)) this.confirmed.set(name, position);
  }

  started({ name, fencingToken }: Omit<Position, 'serial'>, given: Position | undefined): void {
    const stored = this.stored.get(name);
    // Under the same hold, a save with an unknown outcome may be stored after the retry has read its checkpoint.
    const least = stored?.fencingToken === fencingToken ? this.confirmed.get(name) : stored;
    if (isBefore(given, least)) this.report(`${name} starts from ${textOf(given)}, not from ${textOf(least)}`);
  }

  private written({ key, value, createRevision }: KeyRecord): void {
    if (key.startsWith('locks/')) this.queued.set(key, createRevision);
    if (!key.startsWith(this.keys.state)) return;
    const position: Position = JSON.parse(Buffer.from(value).toString());
    const [holder, before] = [this.holderOf(position.name), this.stored.get(position.name)];
    if (holder?.fencingToken !== position.fencingToken)
      this.report(`${textOf(position)} was stored while the holder's token was ${holder?.fencingToken ?? 'none'}`);
    if (isBefore(position, before)) this.report(`${textOf(position)} has replaced ${textOf(before)}`);
    this.stored.set(position.name, position);
  }
}

const textOf = (position: Position | undefined): string => JSON.stringify(position ?? null);

function isBefore(one: Position | undefined, other: Position | undefined): boolean {
  if (one === undefined || other === undefined) return other !== undefined;
  return (one.fencingToken - other.fencingToken || one.serial - other.serial) < 0;
}
