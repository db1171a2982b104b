import { once } from 'node:events';
import { constants } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { waitFor } from '../../../../../test/support/wait-for.js';
import { connectedTo, frameOf, GET, readFrames, writeFrame } from './frames.js';

export const BARE_MEMBER_COMMAND = 'bare-member';

/** The leader is the member with followers. */
export type BareMemberPlace = {
  readonly file: string;
  readonly port: number;
  readonly followerPorts: readonly number[];
};

type Persist = (batch: Buffer) => Promise<unknown>;

/** The log wraps around: it is never read. */
const LOG_BYTES = 16 * 1024 * 1024;
const MAJORITY = 2;
const DONE = frameOf([]);

async function openLog(file: string): Promise<Persist> {
  await writeFile(file, Buffer.alloc(LOG_BYTES), { flush: true });
  const handle = await open(file, constants.O_WRONLY | constants.O_DSYNC);
  let end = 0;
  return (batch) => {
    const position = end + batch.length > LOG_BYTES ? 0 : end;
    end = position + batch.length;
    return handle.write(batch, 0, batch.length, position);
  };
}

/** Group commit: what arrives during one write goes into the next. */
function inBatches<Item>(write: (items: readonly Item[]) => Promise<void>): (item: Item) => void {
  let waiting: Item[] = [];
  let isBusy = false;
  const drain = async (): Promise<void> => {
    while (waiting.length > 0) {
      const taken = waiting;
      waiting = [];
      await write(taken);
    }
    isBusy = false;
  };
  return (item) => {
    waiting.push(item);
    if (!isBusy) setImmediate(() => void drain());
    isBusy = true;
  };
}

function follower(persist: Persist): (leader: Socket) => void {
  return (leader) =>
    readFrames(
      leader,
      inBatches(async (batches) => {
        await persist(Buffer.concat(batches));
        leader.write(Buffer.concat(batches.map(() => DONE)));
      }),
    );
}

/** Gets exist only for the benchmark's check of the written values. */
function leader(persist: Persist, followers: readonly Socket[]): (client: Socket) => void {
  const values = new Map<string, Buffer>();
  const keyOf = (request: Buffer): string => request.toString('latin1', 2, 2 + request.readUInt8(1));
  const peers = followers.map((socket) => ({ socket, awaited: new Array<() => void>() }));
  for (const { socket, awaited } of peers) readFrames(socket, () => awaited.shift()?.());
  const put = inBatches<{ readonly client: Socket; readonly request: Buffer }>(async (puts) => {
    const batch = frameOf(puts.map(({ request }) => request));
    let copyCount = 0;
    const durable = (): void => {
      if (++copyCount !== MAJORITY) return;
      for (const { client, request } of puts) {
        values.set(keyOf(request), request.subarray(2 + request.readUInt8(1)));
        writeFrame(client, DONE);
      }
    };
    for (const { socket, awaited } of peers) {
      awaited.push(durable);
      socket.write(batch);
    }
    await persist(batch);
    durable();
  });
  return (client) =>
    readFrames(client, (request) => {
      if (request[0] === GET) writeFrame(client, frameOf([values.get(keyOf(request)) ?? Buffer.alloc(0)]));
      else put({ client, request });
    });
}

export async function serveBareMember({ file, port, followerPorts }: BareMemberPlace): Promise<void> {
  const persist = await openLog(file);
  const followers = await Promise.all(followerPorts.map((each) => waitFor('a follower', () => connectedTo(each))));
  const serve = followers.length === 0 ? follower(persist) : leader(persist, followers);
  const server = createServer({ noDelay: true }, (socket) => serve(socket.on('error', () => socket.destroy())));
  await once(server.listen(port, '127.0.0.1'), 'listening');
}
