import type { ClientResult } from '@latchkey/contracts';
import { schedulerOf, type Scheduler, type Steps } from '@latchkey/scheduler';
import type { AccessControl } from '../auth/access-control.js';
import { throwIfDenied } from '../auth/denials.js';
import type { Principal } from '../auth/principal.js';
import { readKey } from '../handlers/kv-reads.js';
import { wireError } from '../wire/wire-error.js';
import { bodyOf } from '../wire/failures.js';
import type { HandlerParts } from '../handlers/handler.js';
import { handlerOf, needsOfRequest, type RequestWith } from './handlers.js';
import type { ReadSink } from '../call/read-sink.js';

/**
 * The first half of a frame's reads, but at least this many, is sent while the other half is read. The client would
 * otherwise sit idle.
 */
const MIN_READS_IN_FIRST_PART = 128;

type Read = { readonly id: number; readonly request: RequestWith<'read'> };
type Reader = { readonly sink: ReadSink; readonly principal: Principal };

type ReadParts = HandlerParts & { readonly access: AccessControl };

/** Serves the reads of a frame in order, within the time budget of each turn of the event loop. */
export class ReadRequests {
  private readonly scheduler: Scheduler;

  constructor(private readonly parts: ReadParts) {
    this.scheduler = schedulerOf(parts.clock);
  }

  execute(reads: readonly Read[], reader: Reader): void {
    const serializable: Read[] = [];
    const linearizable: Read[] = [];
    for (const read of reads) {
      const { id, request } = read;
      if (!('consistency' in request) || request.consistency !== 'serializable') {
        linearizable.push(read);
        continue;
      }
      const decision = this.parts.access.admit(reader.principal, request, needsOfRequest);
      if (decision === null) serializable.push(read);
      else
        void decision.then((denial) => (denial === null ? this.answer([read], reader) : reader.sink.fail(id, denial)));
    }
    if (serializable.length > 0) this.answer(serializable, reader);
    if (linearizable.length > 0) this.answerAfterBarrier(linearizable, reader);
  }

  private answerAfterBarrier(reads: readonly Read[], reader: Reader): void {
    this.parts.readBarrier().then(
      () => this.answerInTwoParts(reads, reader),
      (error: unknown) => {
        const body = bodyOf(error);
        for (const { id } of reads) reader.sink.fail(id, body);
      },
    );
  }

  private answerInTwoParts(reads: readonly Read[], reader: Reader): void {
    if (reads.length <= MIN_READS_IN_FIRST_PART) return this.answer(reads, reader);
    const firstPart = Math.max(MIN_READS_IN_FIRST_PART, Math.ceil(reads.length / 2));
    this.answer(reads.slice(0, firstPart), reader);
    // The first part's responses are sent at the end of this turn.
    this.parts.clock.defer(() => this.answer(reads.slice(firstPart), reader));
  }

  private answer(reads: readonly Read[], reader: Reader): void {
    this.scheduler.admit(0, () => this.scheduler.timed(() => this.answerWhileUninterrupted(reads, reader)));
  }

  private answerWhileUninterrupted(reads: readonly Read[], reader: Reader): void {
    let count = 0;
    for (const read of reads) {
      count += 1;
      const { id, request } = read;
      // A `get` costs next to nothing, and is the most common read.
      if (request.op === 'get') {
        try {
          this.check(request, reader);
          give(reader.sink, id, readKey(this.parts, request));
        } catch (error) {
          reader.sink.fail(id, bodyOf(error));
        }
        continue;
      }
      const interrupted = this.scheduler.run(this.steps(read, reader));
      // The rest queues behind the jobs of other clients.
      if (interrupted instanceof Promise) return void interrupted.then(() => this.answer(reads.slice(count), reader));
    }
  }

  private *steps({ id, request }: Read, reader: Reader): Steps {
    const { parts } = this;
    try {
      this.check(request, reader);
      const read = handlerOf<'read'>(request).read(parts, request, parts.access.guard(reader.principal, []).may);
      give(reader.sink, id, Symbol.iterator in read ? yield* read : read);
    } catch (error) {
      reader.sink.fail(id, bodyOf(error));
    }
  }

  /** @throws WireError */
  private check(request: RequestWith<'read'>, { sink, principal }: Reader): void {
    throwIfDenied(this.parts.access.requestDenial(principal, request, needsOfRequest));
    sink.unread?.assertRoom();
    // A starting node would report every key as missing to a client that reads without a read barrier.
    if (this.parts.reader.lastApplied === 0) throw wireError('UNAVAILABLE', 'this node has not loaded its state yet');
  }
}

function give(sink: ReadSink, id: number, answer: ClientResult | Promise<ClientResult>): void {
  if (!(answer instanceof Promise)) return sink.succeed(id, answer);
  // Reads that wait for the store have all passed the check together.
  answer.then(
    (result) => {
      const refusal = sink.unread?.refusal ?? null;
      return refusal === null ? sink.succeed(id, result) : sink.fail(id, refusal.body);
    },
    (error: unknown) => sink.fail(id, bodyOf(error)),
  );
}
