import { varintSize, writeVarint } from '@latchkey/bytes';
import { nodeId, type Membership, type NodeId } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import { ByteCursor } from './byte-cursor.js';

type Addresses = Readonly<Record<string, string>>;

/**
 * Returns the encoded size of the three node sets and any addresses. The caller must record whether there are
 * addresses.
 */
export function membershipByteLength({ voters, votersOutgoing, learners, addresses }: Membership): number {
  const nodes = nodesByteLength(voters) + nodesByteLength(votersOutgoing) + nodesByteLength(learners);
  return nodes + (addresses === undefined ? 0 : addressesByteLength(addresses));
}

/** @returns the offset after the membership */
export function writeMembership(bytes: Buffer, start: number, membership: Membership): number {
  let offset = start;
  for (const nodes of [membership.voters, membership.votersOutgoing, membership.learners]) {
    offset = writeVarint(bytes, offset, nodes.length);
    for (const node of nodes) offset = writeText(bytes, offset, node);
  }
  if (membership.addresses === undefined) return offset;
  const addresses = Object.entries(membership.addresses);
  offset = writeVarint(bytes, offset, addresses.length);
  for (const text of addresses.flat()) offset = writeText(bytes, offset, text);
  return offset;
}

/** @throws LogStoreError corrupt */
export function readMembership(cursor: ByteCursor, hasAddresses: boolean): Membership {
  const voters = readNodes(cursor);
  const votersOutgoing = readNodes(cursor);
  const membership = { voters, votersOutgoing, learners: readNodes(cursor) };
  return hasAddresses ? { ...membership, addresses: readAddresses(cursor) } : membership;
}

/** Encodes a membership outside a log entry. The first byte says whether it has addresses. */
export function encodeMembership(membership: Membership): Buffer {
  const bytes = Buffer.allocUnsafe(1 + membershipByteLength(membership));
  bytes[0] = membership.addresses === undefined ? 0 : 1;
  writeMembership(bytes, 1, membership);
  return bytes;
}

/** @throws LogStoreError corrupt when the bytes are not exactly one membership */
export function decodeMembership(bytes: Uint8Array): Membership {
  const cursor = new ByteCursor(bytes);
  const membership = readMembership(cursor, cursor.byte() === 1);
  if (cursor.remaining > 0) throw new LogStoreError('corrupt', 'trailing bytes after a membership');
  return membership;
}

function nodesByteLength(nodes: readonly NodeId[]): number {
  return nodes.reduce((sum, node) => sum + textByteLength(node), varintSize(nodes.length));
}

function addressesByteLength(addresses: Addresses): number {
  const entries = Object.entries(addresses);
  return entries.flat().reduce((sum, text) => sum + textByteLength(text), varintSize(entries.length));
}

function textByteLength(text: string): number {
  const byteLength = Buffer.byteLength(text);
  return varintSize(byteLength) + byteLength;
}

function writeText(bytes: Buffer, start: number, text: string): number {
  const offset = writeVarint(bytes, start, Buffer.byteLength(text));
  return offset + bytes.write(text, offset);
}

function readText(cursor: ByteCursor): string {
  return new TextDecoder().decode(cursor.view());
}

function readNodes(cursor: ByteCursor): NodeId[] {
  const nodes: NodeId[] = [];
  for (let left = cursor.varint(); left > 0; left -= 1) nodes.push(nodeFrom(readText(cursor)));
  return nodes;
}

function readAddresses(cursor: ByteCursor): Addresses {
  const entries: [string, string][] = [];
  for (let left = cursor.varint(); left > 0; left -= 1) {
    const node = readText(cursor);
    entries.push([node, readText(cursor)]);
  }
  return Object.fromEntries(entries);
}

function nodeFrom(text: string): NodeId {
  try {
    return nodeId(text);
  } catch (cause) {
    // `nodeId` treats an invalid id as a bug, but in stored data it means corruption.
    throw new LogStoreError('corrupt', `${JSON.stringify(text)} is not a node id`, { cause });
  }
}
