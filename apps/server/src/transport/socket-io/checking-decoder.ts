import { Decoder, PacketType, type Packet } from 'socket.io-parser';
import { findInexactNumber } from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import type { Steps } from '@latchkey/scheduler';
import { outlineProblem } from '../../json/json-outline.js';
import { encodeValues } from '../../json/encoded-value.js';

/** The type, namespace and acknowledgement id of a packet. */
const PACKET_HEAD = /^[0-6](\d{1,16}-)?(\/[^,]{0,64},)?\d{0,16}(?=\s*[[{])/;
/** Like `PACKET_HEAD` for an event, including its name. */
const EVENT_HEAD = /^2(\/[^,]{0,64},)?\d{0,16}\[\s{0,16}"[\w:]{1,64}"/;
// The number is not quoted, because it may be a secret.
const INEXACT_NUMBER = 'has a number that cannot be stored exactly; send it as a string';

/** A large packet that has been checked and parsed. `stub` is the same packet without its payload, for the stock decoder. */
export class LargePacket {
  private constructor(
    readonly stub: string,
    readonly data: unknown,
    readonly problem: string | null,
  ) {}

  /** Parses a packet. Returns null if it is malformed, or is refused and is not an event. */
  static *parse(encoded: string): Steps<LargePacket | null> {
    const refusal = outlineProblem(encoded, 2);
    if (refusal !== null) {
      const [event] = EVENT_HEAD.exec(encoded) ?? [];
      return event === undefined ? null : new LargePacket(`${event}]`, undefined, refusal);
    }
    const [head] = PACKET_HEAD.exec(encoded) ?? [];
    if (head === undefined) return null;
    yield;
    const json = encoded.slice(head.length);
    const problem = findInexactNumber(json) === null ? null : INEXACT_NUMBER;
    yield;
    let data: unknown;
    try {
      data = JSON.parse(json);
    } catch {
      return null;
    }
    yield;
    if (!Array.isArray(data)) return new LargePacket(`${head}{}`, data, problem);
    const [name, payload]: readonly unknown[] = data;
    yield* encodeValues(payload);
    const isBinary = head.includes('-');
    const stub = head + JSON.stringify([typeof name === 'object' ? null : name]);
    // Arguments after the second only tell that there are too many.
    return new LargePacket(stub, isBinary ? undefined : data.slice(0, 3), problem);
  }
}

/**
 * The stock decoder, with the checks that need the packet as it was sent. The payload of an event that fails them is replaced by a
 * `WireError`, which `PayloadPipe` throws.
 */
export class CheckingDecoder extends Decoder {
  private encoded: unknown = null;
  private isGreeted = false;

  constructor() {
    super();
    this.on('decoded', (packet) => this.check(packet));
  }

  /** @throws Error, upon which Socket.IO closes the connection */
  override add(encoded: unknown): void {
    if (encoded === null) throw new Error('a large packet that is malformed or has too many parts');
    this.encoded = encoded;
    super.add(encoded instanceof LargePacket ? encoded.stub : encoded);
    this.encoded = null;
  }

  private check(packet: Packet): void {
    if (this.encoded instanceof LargePacket) packet.data = this.encoded.data ?? packet.data;
    if (packet.type === PacketType.CONNECT && packet.nsp === '/') {
      // Socket.IO would create one more socket, with limits of its own.
      if (this.isGreeted) throw new Error('a second handshake');
      this.isGreeted = true;
    }
    if (packet.type !== PacketType.EVENT) return;
    const parts: readonly unknown[] = packet.data ?? [];
    const problem = this.problemOf(parts.length - 1);
    if (problem !== null)
      packet.data = [parts[0], wireError('INVALID_ARGUMENT', `payload: ${problem}`, { field: 'payload' })];
  }

  private problemOf(argumentCount: number): string | null {
    const { encoded } = this;
    if (argumentCount > 1) return 'must be one JSON object, not several arguments';
    if (encoded instanceof LargePacket) return encoded.problem;
    if (typeof encoded !== 'string') return 'must be JSON, without binary data';
    return findInexactNumber(encoded.slice(encoded.indexOf('['))) === null ? null : INEXACT_NUMBER;
  }
}
