// The product's encodings, with a turn of the event loop in place of each socket and disk.
import { parseFrame, type ResponseFrame } from '@latchkey/contracts';
import type { NodeService } from '@latchkey/node-service';
import { term, type NodeId } from '@latchkey/raft';
import type { PeerTransport, PeerTransportHandlers, PersistBatch } from '@latchkey/replica';
import type { Connector } from '@latchkey/sdk-core';
import { encodeRecord, placeRecord } from '@latchkey/storage-lmdb';
import { MemoryLogStore } from '@latchkey/storage-memory';
import { assembleFrame, decodeFrame, encodeMessage, type EncodedMessage } from '@latchkey/transport-socketio';
import { Packr } from 'msgpackr';
import { decodeFrame as decodeRequests } from '../../../../../apps/server/src/transport/sdk-wire/frame-decoder.js';
import { encodeResponses } from '../../../../../apps/server/src/transport/sdk-wire/frame-encoder.js';

const PLACE = { id: '0000000100000001', offset: 0 };
const HARD_STATE = { currentTerm: term(1), votedFor: null };
const packr = new Packr({ useRecords: false, useToJSON: false });

/** Encodes the embedded store's records, and drops them. */
export class EncodingLogStore extends MemoryLogStore {
  override persist({ hardState, entries }: PersistBatch): Promise<void> {
    placeRecord(encodeRecord({ keptIndex: 0, hardState: hardState ?? HARD_STATE, entries }), PLACE);
    return new Promise((resolve) => void setImmediate(resolve));
  }
}

/** @param network the nodes that have started */
export function encodingTransport(id: NodeId, network: Map<NodeId, PeerTransportHandlers>): PeerTransport {
  const queues = new Map<NodeId, EncodedMessage[]>();
  const deliver = (to: NodeId, queue: EncodedMessage[]): void => {
    for (const message of decodeFrame(assembleFrame(queue.splice(0)))) network.get(to)?.onMessage(id, message);
  };
  return {
    async start(handlers) {
      for (const [peer, theirs] of network) {
        theirs.onPeerUp(id);
        handlers.onPeerUp(peer);
      }
      network.set(id, handlers);
    },
    send(to, message) {
      let queue = queues.get(to);
      if (queue === undefined) queues.set(to, (queue = []));
      if (queue.push(encodeMessage(message)) === 1) setImmediate(deliver, to, queue);
    },
    flush: () => undefined,
    setPeers: () => undefined,
    close: async () => undefined,
  };
}

export const encodingConnector = (leader: NodeService): Connector => ({
  open(_endpoint, listener) {
    const hear = (message: Buffer): void => listener.responses(packr.unpack(message.subarray(1)) as ResponseFrame);
    const connection = leader.connect({
      unsentBytes: 0,
      scheduleFlush: (flush) => process.nextTick(flush),
      sendResponses: (responses) => void setImmediate(hear, encodeResponses(responses).message),
      sizeOf: () => 0,
      sendWatch: () => {
        throw new Error('no load has a watch');
      },
    });
    const receive = (message: Buffer): void => {
      const frame = parseFrame(decodeRequests(message));
      if (typeof frame === 'string') throw new Error(frame);
      connection.receive(frame);
    };
    setImmediate(() => {
      const { nodeId } = leader.node.replica.status();
      listener.opened();
      listener.announced([nodeId, nodeId]);
    });
    return { send: (frame) => void setImmediate(receive, packr.pack(frame)), close: () => connection.close() };
  },
});
