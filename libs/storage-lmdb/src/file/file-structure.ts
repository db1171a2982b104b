/**
 * Checks an LMDB file with ordinary reads before it is memory-mapped. LMDB trusts its file: a page past the end kills the
 * process with SIGBUS, and a malformed one with SIGSEGV. Comparing the file's size with its header is not enough, because a
 * healthy file may omit free pages at its end.
 *
 * The offsets are those of MDB_page_header, MDB_meta and MDB_node in mdb.c, data version 2, 64-bit little-endian.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';

export const PAGE_BYTES = 4096;

const PAGE = { flags: 18, pointerBytes: 20, headerBytes: 24 } as const;
const META = { magic: 24, version: 28, pageBytes: 48, freeRoot: 88, mainRoot: 136, transactionId: 152 } as const;
const NODE = { flags: 4, keyBytes: 6, headerBytes: 8 } as const;
const MAGIC = 0xbeefc0de;
const DATA_VERSION = 2;
const BRANCH_PAGE = 1;
const LEAF_PAGE = 2;
const OVERFLOW_NODE = 1;
const PAGE_NUMBER_BYTES = 6;
const NO_PAGE = 2 ** (8 * PAGE_NUMBER_BYTES) - 1;
const HAS_KNOWN_LAYOUT = process.arch === 'x64' || process.arch === 'arm64';

class StructureError extends Error {}

type OpenFile = { readonly descriptor: number; readonly sizeBytes: number };

/** Returns what is wrong with the file, or null if every page in use is present and well-formed. */
export function findStructureDamage(path: string, flags: 'r' | 'r+' = 'r+'): string | null {
  if (!HAS_KNOWN_LAYOUT) return null;
  const descriptor = openSync(path, flags);
  try {
    const header = readHeader(descriptor);
    try {
      checkTrees({ descriptor, sizeBytes: fstatSync(descriptor).size }, header);
      return null;
    } catch (error) {
      if (!(error instanceof StructureError)) throw error;
      // A running process that commits during the check reuses pages, which looks like damage.
      return readHeader(descriptor).equals(header) ? error.message : null;
    }
  } finally {
    closeSync(descriptor);
  }
}

/** The quick part of that check, for a file that has passed the whole of it and is known to have had this size. */
export function findHeaderDamage(descriptor: number, minBytes: number): string | null {
  if (!HAS_KNOWN_LAYOUT) return null;
  try {
    requireSize({ descriptor, sizeBytes: fstatSync(descriptor).size }, minBytes);
    latestMeta(readHeader(descriptor));
    return null;
  } catch (error) {
    if (error instanceof StructureError) return error.message;
    throw error;
  }
}

const metaPages = Buffer.alloc(PAGE_BYTES + META.transactionId + BigUint64Array.BYTES_PER_ELEMENT);

/** Returns the number of the file's last commit; 0 if it is too short to have one, or the layout is unknown. */
export function readTransactionId(descriptor: number): bigint {
  if (!HAS_KNOWN_LAYOUT || readSync(descriptor, metaPages, 0, metaPages.length, 0) < metaPages.length) return 0n;
  const first = metaPages.readBigUInt64LE(META.transactionId);
  const second = metaPages.readBigUInt64LE(PAGE_BYTES + META.transactionId);
  return first > second ? first : second;
}

function readHeader(descriptor: number): Buffer {
  const header = Buffer.alloc(2 * PAGE_BYTES);
  readSync(descriptor, header, 0, header.length, 0);
  return header;
}

function checkTrees(file: OpenFile, header: Buffer): void {
  requireSize(file, header.length);
  const meta = latestMeta(header);
  const pending = [META.freeRoot, META.mainRoot].map((at) => pageNumberAt(meta, at)).filter((root) => root !== NO_PAGE);
  const visited = new Set<number>();
  const page = Buffer.alloc(PAGE_BYTES);
  for (let number = pending.pop(); number !== undefined; number = pending.pop()) {
    requireSize(file, (number + 1) * PAGE_BYTES);
    readSync(file.descriptor, page, 0, PAGE_BYTES, number * PAGE_BYTES);
    const children = visited.has(number) || pageNumberAt(page, 0) !== number ? null : childrenOf(file, page);
    if (children === null) throw new StructureError(`page ${number} is malformed`);
    visited.add(number);
    pending.push(...children);
  }
}

function latestMeta(header: Buffer): Buffer {
  const [first, second] = [header.subarray(0, PAGE_BYTES), header.subarray(PAGE_BYTES)];
  const isValid = (meta: Buffer): boolean =>
    meta.readUInt32LE(META.magic) === MAGIC &&
    meta.readUInt16LE(META.version) === DATA_VERSION &&
    meta.readUInt32LE(META.pageBytes) === PAGE_BYTES;
  if (!isValid(first) || !isValid(second)) throw new StructureError('it has no valid LMDB header');
  return first.readBigUInt64LE(META.transactionId) >= second.readBigUInt64LE(META.transactionId) ? first : second;
}

/** Returns the tree pages that this one points to, or null if it is malformed. */
function childrenOf(file: OpenFile, page: Buffer): number[] | null {
  const kind = page.readUInt8(PAGE.flags);
  const pointersEnd = PAGE.headerBytes + page.readUInt16LE(PAGE.pointerBytes);
  if ((kind !== BRANCH_PAGE && kind !== LEAF_PAGE) || pointersEnd > PAGE_BYTES) return null;
  const children: number[] = [];
  for (let pointer = PAGE.headerBytes; pointer < pointersEnd; pointer += 2) {
    const node = PAGE.headerBytes + page.readUInt16LE(pointer);
    if (node < pointersEnd || node + NODE.headerBytes > PAGE_BYTES) return null;
    const keyEnd = node + NODE.headerBytes + page.readUInt16LE(node + NODE.keyBytes);
    if (keyEnd > PAGE_BYTES) return null;
    if (kind === BRANCH_PAGE) {
      children.push(pageNumberAt(page, node));
      continue;
    }
    const valueBytes = page.readUInt32LE(node);
    const overflows = page.readUInt16LE(node + NODE.flags) === OVERFLOW_NODE;
    if (keyEnd + (overflows ? PAGE_NUMBER_BYTES : valueBytes) > PAGE_BYTES) return null;
    if (overflows) requireSize(file, pageNumberAt(page, keyEnd) * PAGE_BYTES + PAGE.headerBytes + valueBytes);
  }
  return children;
}

function pageNumberAt(page: Buffer, offset: number): number {
  return page.readUIntLE(offset, PAGE_NUMBER_BYTES);
}

function requireSize({ sizeBytes }: OpenFile, neededBytes: number): void {
  if (sizeBytes >= neededBytes) return;
  throw new StructureError(`it is truncated (${sizeBytes} bytes, expected at least ${neededBytes})`);
}
