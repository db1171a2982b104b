import { randomUUID } from 'node:crypto';
import { LogStoreError } from '@latchkey/replica';
import { misbehaviour, type Connection } from './connection.js';
import { emptyHead, type Head } from './head.js';
import {
  IDENTITY_KEY,
  LABEL_KEY,
  newIdentity,
  newLabel,
  readIdentity,
  readLabel,
  refuseForeign,
  withClaim,
  type StoreOptions,
} from './identity-records.js';
import type { KeyValueChange } from './key-value-store.js';
import { MAX_CLAIM_ATTEMPTS } from './limits.js';
import { corruption, isIntact, jsonOf, jsonRecord } from './records.js';
import { SerialQueue } from './serial-queue.js';

const HEAD_KEY = Buffer.from('@head');
const ALL_KEYS = { start: Buffer.of(0), end: Buffer.of(0xff) };

/** `head` is null if it was found damaged. It stays so until `IdentityStore.startAnew`. */
type HeadRecord = { readonly owner: string; readonly sequence: number; readonly head: Head | null };
type FoundHead = HeadRecord & { readonly bytes: Buffer | null };

export type Update = { readonly head?: Head; readonly changes?: readonly KeyValueChange[] };
/** Returns null if there is nothing to write. No other write of this process happens meanwhile. */
type Plan<Found> = (head: Found) => Update | null | Promise<Update | null>;

/**
 * The store as its only writer sees it. Every write replaces the head record, on the condition that the record is still
 * what the write was planned from. That fences an earlier process, and also a write of this process that timed out and
 * arrives late.
 */
export class ClaimedStore {
  private readonly owner = randomUUID();
  private readonly writes = new SerialQueue();
  /** Of this process's latest claim; null before the first. */
  private epoch: number | null = null;
  private lastSequence = 0;
  private confirmedSequence = 0;

  constructor(
    readonly connection: Connection,
    private readonly options: StoreOptions,
  ) {}

  /** Makes this process the only writer. Initialises an empty store. */
  claim(): Promise<void> {
    return this.writes.run(async () => {
      // A running owner can write between the read and the claim. The node retries after `unavailable`.
      for (let attempt = 1; !(await this.tryClaim()); attempt += 1) {
        if (attempt < MAX_CLAIM_ATTEMPTS) continue;
        throw new LogStoreError('unavailable', 'another process keeps writing to the key-value store');
      }
    });
  }

  /** @throws LogStoreError `fenced` if another process has claimed the store */
  async head(): Promise<Head> {
    return intact(await this.headIfIntact());
  }

  async headIfIntact(): Promise<Head | null> {
    return (await this.ownedHead()).head;
  }

  /** Checks the claim after reading: a process that has taken over may have deleted keys, which is not damage. */
  async read<Result>(action: () => Promise<Result>): Promise<Result> {
    try {
      return await action();
    } finally {
      await this.ownedHead();
    }
  }

  update(plan: Plan<Head>): Promise<void> {
    return this.updateEvenIfDamaged((head) => plan(intact(head)));
  }

  updateEvenIfDamaged(plan: Plan<Head | null>): Promise<void> {
    return this.writes.run(async () => {
      const found = await this.ownedHead();
      const update = await (async () => plan(found.head))().catch((error: unknown) =>
        this.read(() => Promise.reject(error)),
      );
      // A failed write could still arrive and change what the plan has just read, unless another write comes first.
      if (update === null && this.confirmedSequence === this.lastSequence) return;
      if (await this.write(found, update ?? {})) return;
      await this.ownedHead();
      throw new LogStoreError('unavailable', 'write() of the key-value store reported that its condition failed');
    });
  }

  private async tryClaim(): Promise<boolean> {
    const { connection, options } = this;
    const isEmpty = (await connection.scan(ALL_KEYS, 1)).length === 0;
    if (!isEmpty && (await connection.get([HEAD_KEY, LABEL_KEY, IDENTITY_KEY])).every((value) => value === null))
      throw new LogStoreError('foreign', 'the key-value store holds other data; use an empty one');
    if (!isEmpty) refuseForeign(await readLabel(connection), options);
    if (this.epoch === null && (await connection.write([], { key: HEAD_KEY, value: Buffer.from(this.owner) })))
      throw misbehaviour('write() must return false if its condition fails');

    const found = await this.readHead();
    // `isEmpty` may be outdated, and a scan that wrongly finds nothing must not lead to a reset.
    if (isEmpty && found.bytes !== null) return this.rescan();
    const identity = isEmpty ? newIdentity() : await readIdentity(connection);
    if (this.epoch !== null && found.owner !== this.owner && identity.epoch > this.epoch) throw fenced();
    const epoch = identity.epoch + 1;
    const claim = jsonRecord(IDENTITY_KEY, withClaim(identity, epoch));
    const first = { head: emptyHead(), changes: [claim, jsonRecord(LABEL_KEY, newLabel(options))] };
    if (!(await this.write(found, isEmpty ? first : { changes: [claim] }))) return false;
    this.epoch = epoch;
    return true;
  }

  private async rescan(): Promise<false> {
    if ((await this.connection.scan(ALL_KEYS, 1)).length > 0) return false;
    throw misbehaviour('scan() must find the keys that get() finds');
  }

  private async write(found: FoundHead, { head, changes = [] }: Update): Promise<boolean> {
    const sequence = (this.lastSequence += 1);
    const next: HeadRecord = { owner: this.owner, sequence, head: head ?? found.head };
    const condition = { key: HEAD_KEY, value: found.bytes };
    const isWritten = await this.connection.write([...changes, jsonRecord(HEAD_KEY, next)], condition);
    if (isWritten) this.confirmedSequence = sequence;
    return isWritten;
  }

  private async readHead(): Promise<FoundHead> {
    const [bytes = null] = await this.connection.get([HEAD_KEY]);
    if (bytes === null || !isIntact({ key: HEAD_KEY, value: bytes }))
      return { owner: '', sequence: 0, head: null, bytes };
    // The checksum shows that `write` wrote it.
    return { ...(jsonOf(HEAD_KEY, bytes) as HeadRecord), bytes };
  }

  private async ownedHead(): Promise<FoundHead> {
    const { confirmedSequence } = this;
    const found = await this.readHead();
    if (found.owner === this.owner && found.sequence >= confirmedSequence) return found;
    if (found.owner !== this.owner && found.bytes !== null) {
      const { epoch } = await readIdentity(this.connection);
      if (epoch > (this.epoch ?? 0)) throw fenced();
    }
    // The node loads the store again, and then finds out what is missing.
    throw new LogStoreError('unavailable', 'the key-value store no longer holds the last write of this process');
  }
}

function intact(head: Head | null): Head {
  if (head === null) throw corruption(`the key "${HEAD_KEY.toString()}" was missing or had a wrong checksum`);
  return head;
}

function fenced(): LogStoreError {
  return new LogStoreError('fenced', 'another process has claimed the key-value store');
}
