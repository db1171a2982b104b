// A replicated counter: a custom state machine on Latchkey's Raft, embedded store and transport.
// Usage: PEER_SECRET=… node dist/counter.js n1 n1=127.0.0.1:7401 n2=127.0.0.1:7402 n3=127.0.0.1:7403
// Type an integer to add it, or an empty line to read the total.
import { createInterface } from 'node:readline';
import { fromSnapshots, ReplicaError, startReplica, type SnapshotStateMachine } from 'latchkey/replica';

class Counter implements SnapshotStateMachine<bigint | null> {
  total = 0n;

  /** @returns the new total, or null if the command is not an integer */
  apply(command: Uint8Array): bigint | null {
    const text = Buffer.from(command).toString();
    return /^-?\d+$/.test(text) ? (this.total += BigInt(text)) : null;
  }

  snapshot(): Uint8Array {
    return Buffer.from(String(this.total));
  }

  restore(snapshot: Uint8Array): void {
    this.total = BigInt(Buffer.from(snapshot).toString());
  }
}

const [nodeId, ...members] = process.argv.slice(2);
const peers: Record<string, string> = Object.fromEntries(members.map((member) => member.split('=')));
const [peerHost, peerPort] = peers[nodeId].split(':');
const counter = new Counter();
const replica = await startReplica({
  stateMachine: fromSnapshots(counter),
  clusterId: 'counter',
  nodeId,
  peers,
  peerHost,
  peerPort: Number(peerPort),
  peerSecret: process.env.PEER_SECRET,
  storage: 'embedded',
  dataDir: `.latchkey/counter-${nodeId}`,
  settings: { snapshotEntries: 10 },
  onFailure: () => process.exit(1),
});

for await (const line of createInterface({ input: process.stdin })) {
  try {
    const total = line === '' ? await read() : await replica.propose(Buffer.from(line));
    console.log(total === null ? 'error: not an integer' : `total ${total}, leader ${replica.status().leaderId}`);
  } catch (error) {
    if (!(error instanceof ReplicaError)) throw error;
    console.log(`error: ${error.code}, retry: ${error.retry}`);
  }
}
await replica.stop();

/** After the barrier, the local state includes every addition that any node has acknowledged. */
async function read(): Promise<bigint> {
  await replica.readBarrier();
  return counter.total;
}
