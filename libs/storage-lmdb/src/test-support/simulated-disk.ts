import { LogStoreError } from '@latchkey/replica';
import type { LogHead } from '../log/log-head.js';
import type { Disk, DiskFile } from '../segments/disk.js';
import type { HeadStore } from '../segments/segment-log.js';

type Write = { readonly bytes: Buffer; readonly position: number };
/** `cached` is what reads return. `dirty` may or may not reach `durable`. */
type Inode = { cached: Buffer; durable: Buffer; dirty: Write[] };

const SECTOR_BYTES = 512;

const systemError = (message: string): Error => Object.assign(new Error(message), { syscall: 'simulated' });

function written(file: Buffer, { bytes, position }: Write): Buffer {
  const result = Buffer.concat([file], Math.max(file.length, position + bytes.length));
  bytes.copy(result, position);
  return result;
}

/**
 * A directory and a head behind a write cache. One operation can be made to fail, or to be the last before a power loss.
 * A failed sync forgets its dirty pages, as Linux does: reads return them, and a later sync succeeds without writing them.
 */
export class SimulatedDisk implements Disk {
  operationCount = 0;
  fault: { readonly at: number; readonly kind: 'error' | 'powerLoss' | 'kill' } | null = null;
  isDown = false;
  private names = new Map<string, Inode>();
  private durableNames = new Map<string, Inode>();

  readonly heads: HeadStore = {
    read: () => this.head,
    commit: async (head) => {
      const isFaulty = await this.operation().catch(() => null);
      if (isFaulty === false || (isFaulty === true && this.random() < 0.5)) this.head = head;
      if (isFaulty !== false) throw new LogStoreError('outcomeUnknown', 'the commit failed');
    },
    assertOwner: () => undefined,
  };

  /** @param random from 0 to 1 */
  constructor(
    public head: LogHead,
    readonly isWriteSynchronous: boolean,
    private readonly random: () => number,
  ) {}

  pathOf(name: string): string {
    return name;
  }

  async create(name: string): Promise<DiskFile> {
    const isFaulty = await this.operation();
    const inode: Inode = { cached: Buffer.alloc(0), durable: Buffer.alloc(0), dirty: [] };
    if (!isFaulty || this.random() < 0.5) this.names.set(name, inode);
    if (isFaulty) throw systemError('create failed');
    return {
      write: (bytes, position) => this.write(inode, { bytes: Buffer.from(bytes), position }),
      sync: async () => this.flush(inode, await this.operation()),
      findReplacement: () => null,
      close: async () => undefined,
    };
  }

  async read(name: string): Promise<Buffer | null> {
    if (await this.operation()) throw systemError('read failed');
    const inode = this.names.get(name);
    return inode === undefined ? null : Buffer.from(inode.cached);
  }

  async list(): Promise<readonly string[]> {
    if (await this.operation()) throw systemError('list failed');
    return [...this.names.keys()];
  }

  async remove(name: string): Promise<void> {
    if (await this.operation()) throw systemError('remove failed');
    this.names.delete(name);
  }

  async syncDirectory(): Promise<void> {
    if (await this.operation()) throw systemError('sync of the directory failed');
    this.durableNames = new Map(this.names);
  }

  /** Each unsynced name and sector is kept or lost by itself. */
  losePower(): void {
    const names = new Map<string, Inode>();
    for (const name of new Set([...this.names.keys(), ...this.durableNames.keys()])) {
      const inode = (this.random() < 0.5 ? this.names : this.durableNames).get(name);
      if (inode === undefined) continue;
      this.writeSome(inode);
      names.set(name, { cached: inode.durable, durable: inode.durable, dirty: [] });
    }
    this.names = names;
    this.durableNames = new Map(names);
  }

  private async write(inode: Inode, { bytes, position }: Write): Promise<number> {
    const isFaulty = await this.operation();
    // Writes may be short.
    const length = this.random() < 0.2 ? Math.ceil(this.random() * bytes.length) : bytes.length;
    const write = { bytes: bytes.subarray(0, length), position };
    inode.cached = written(inode.cached, write);
    inode.dirty.push(write);
    if (this.isWriteSynchronous || isFaulty) this.flush(inode, isFaulty);
    return length;
  }

  private flush(inode: Inode, isFaulty: boolean): void {
    if (!isFaulty) inode.durable = inode.dirty.splice(0).reduce(written, inode.durable);
    else if (!this.isDown) this.writeSome(inode);
    if (isFaulty) throw systemError('write or sync failed');
  }

  /** Sectors arrive in any order, so any subset may; and one may be torn, or hold noise. The rest of their page stays intact. */
  private writeSome(inode: Inode): void {
    const share = this.random() < 0.3 ? 1 : this.random();
    for (const { bytes, position } of inode.dirty.splice(0)) {
      for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
        if (this.random() >= share) continue;
        const sector = Buffer.from(bytes.subarray(at, at + SECTOR_BYTES));
        if (this.random() < 0.1) sector.fill(this.random() < 0.5 ? 0 : 0xa5, Math.floor(this.random() * sector.length));
        inode.durable = written(inode.durable, { bytes: sector, position: position + at });
      }
    }
  }

  /** Whether this one fails. Once the machine is down, no other has any effect. */
  private async operation(): Promise<boolean> {
    // Lets the preparation of a spare segment interleave in different ways.
    while (this.random() < 0.5) await Promise.resolve();
    if (this.isDown) throw systemError('the process is gone');
    this.operationCount += 1;
    if (this.operationCount !== this.fault?.at) return false;
    this.isDown = this.fault.kind !== 'error';
    return true;
  }
}
