import {
  InvalidRequest,
  MAX_REQUESTS_PER_FRAME,
  parseFrame,
  parseRequest,
  type ParsedFrame,
  type RequestLimits,
} from '@latchkey/contracts';
import { WORK_PER_STEP, type Steps } from '@latchkey/scheduler';
import { FrameReader, MalformedFrame, MAX_DEPTH } from './frame-decoder.js';

/** A frame with more elements and fields than this is read request by request. A full frame of puts has a third as many. */
export const MAX_PARTS_AT_ONCE = 20_000;
/** More than any valid request has: a change of 10,000 settings has 50,000. */
export const MAX_REQUEST_PARTS = 60_000;
/**
 * How many top-level fields of a request with too many parts are still read, so that its refusal can name the cause.
 */
const MAX_REQUEST_FIELDS = 64;
const REQUEST_DEPTH = 3;
/** The rest of a list or map of at least this size is skipped in one jump. */
const LARGE_BYTES = 4_096;

const tooManyParts = (): InvalidRequest =>
  new InvalidRequest('TOO_LARGE', 'request', `must not have more than ${MAX_REQUEST_PARTS} values`);

/**
 * Reads a frame of very many values: 4 MiB can hold four million objects. The whole frame is checked first, because a malformed one
 * must have no effect. Its requests are then decoded again and passed on a few at a time.
 * @returns what is wrong with the frame, or null
 * @throws MalformedFrame
 */
export function* readDenseFrame(
  bytes: Buffer,
  limits: RequestLimits,
  receive: (frame: ParsedFrame) => void,
): Steps<string | null> {
  const reader = new SkippingReader(bytes);
  const frame = parseFrame(yield* reader.outline());
  if (typeof frame === 'string') return frame;
  let requests: [number, unknown][] = [];
  let partCount = 0;
  for (const [id, position] of frame.requests) {
    const request = reader.requestAt(Number(position));
    partCount += MAX_REQUEST_PARTS - reader.partsLeft;
    const refusal = reader.partsLeft < 0 ? parseRequest(request, limits) : null;
    requests.push([id, refusal === null ? request : refusal instanceof InvalidRequest ? refusal : tooManyParts()]);
    yield;
    if (partCount < MAX_PARTS_AT_ONCE && position !== frame.requests.at(-1)?.[1]) continue;
    receive({ ...frame, requests });
    [requests, partCount] = [[], 0];
    yield;
  }
  return null;
}

/** A reader that skips what exceeds its budget, without building it. A list keeps its length. */
class SkippingReader extends FrameReader {
  /** Where each large list and map ends, by the position of its first member. */
  private readonly ends = new Map<number, number>();

  constructor(frame: Buffer) {
    super(frame, 0);
  }

  /**
   * Reads the frame with each request replaced by its position. A frame of the wrong shape gives a value that
   * `parseFrame` refuses in the same way.
   */
  *outline(): Steps<unknown> {
    if (this.listLength() !== 3) return null;
    const head = [this.scalar(), this.scalar()];
    const count = this.listLength();
    if (count === null) return [...head, null];
    if (count > MAX_REQUESTS_PER_FRAME) return [...head, Array.from({ length: MAX_REQUESTS_PER_FRAME + 1 })];
    const requests: unknown[] = [];
    for (let index = 0; index < count; index += 1) {
      if (this.listLength() !== 2) return [...head, [null]];
      requests.push([this.scalar(), this.position]);
      yield* this.check();
    }
    this.assertEnd();
    return [...head, requests];
  }

  requestAt(position: number): unknown {
    this.position = position;
    this.partsLeft = MAX_REQUEST_PARTS;
    return this.read(REQUEST_DEPTH);
  }

  protected override count(): void {}

  protected override list(length: number, depth: number): unknown[] {
    const start = this.position;
    const list: unknown[] = [];
    while (list.length < length && --this.partsLeft >= 0) list.push(this.read(depth + 1));
    this.skipRest(start, length - list.length);
    list.length = length;
    return list;
  }

  protected override fields(count: number, depth: number): Record<string, unknown> {
    const start = this.position;
    const ownCount = depth === REQUEST_DEPTH ? MAX_REQUEST_FIELDS : 0;
    const fields = {};
    let readCount = 0;
    for (; readCount < count && (--this.partsLeft >= 0 || readCount < ownCount); readCount += 1)
      super.fields(1, depth, fields);
    this.skipRest(start, 2 * (count - readCount));
    return fields;
  }

  private scalar(): unknown {
    // Anything else is refused for its type, and the rest of the frame does not matter then.
    if (this.memberCount() !== null) throw new MalformedFrame('a list or map in place of an id or session');
    return this.read(1);
  }

  private listLength(): number | null {
    return isMap(this.frame[this.position] ?? 0) ? null : this.memberCount();
  }

  /** Reads the head of a list or map, and returns how many values follow it. Null, and nothing is read, for any other value. */
  private memberCount(): number | null {
    const tag = this.frame[this.position] ?? 0;
    if (tag < 0x80 || (tag > 0x9f && tag < 0xdc) || tag > 0xdf) return null;
    this.position += 1;
    const count = tag <= 0x9f ? tag & 0x0f : this.unsigned(tag % 2 === 0 ? 2 : 4);
    return isMap(tag) ? 2 * count : count;
  }

  /** Skips the rest of a list or map. Call it only on data that has passed `check`. */
  private skipRest(start: number, count: number): void {
    const end = count === 0 ? this.position : this.ends.get(start);
    if (end !== undefined) return void (this.position = end);
    for (let left = count; left > 0; left -= 1) {
      const tag = this.frame[this.position] ?? 0;
      if (tag >= 0xa0 && tag <= 0xbf) this.position += 1 + (tag & 0x1f);
      else if (tag === 0xc4) this.position += 2 + (this.frame[this.position + 1] ?? 0);
      else {
        const memberCount = this.memberCount();
        if (memberCount === null) this.read(0);
        else left += memberCount;
      }
    }
  }

  /** Walks over one request without building it, and refuses what `read` would. */
  private *check(): Steps {
    const levels = [{ left: 1, isMap: false, start: this.position }];
    for (let count = 1, level = levels.at(-1); level !== undefined; count += 1, level = levels.at(-1)) {
      if (count % WORK_PER_STEP === 0) yield;
      if (level.left === 0) {
        if (this.position - level.start >= LARGE_BYTES) this.ends.set(level.start, this.position);
        levels.pop();
        continue;
      }
      if (REQUEST_DEPTH + levels.length - 1 > MAX_DEPTH)
        throw new MalformedFrame(`nested more than ${MAX_DEPTH} levels deep`);
      const isName = level.isMap && level.left % 2 === 0;
      level.left -= 1;
      const tag = this.frame[this.position] ?? 0;
      const memberCount = this.memberCount();
      const value = memberCount === null ? this.read(0) : null;
      if (isName && typeof value !== 'string') throw new MalformedFrame('a field name is not text');
      if (memberCount !== null && memberCount > 0)
        levels.push({ left: memberCount, isMap: isMap(tag), start: this.position });
    }
    yield;
  }
}

const isMap = (tag: number): boolean => (tag >= 0x80 && tag <= 0x8f) || tag === 0xde || tag === 0xdf;
