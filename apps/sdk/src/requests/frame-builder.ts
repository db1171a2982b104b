import { MAX_REQUESTS_PER_FRAME, type RequestFrame, type SentRequest } from '@latchkey/contracts';
import type { PendingRequest } from './pending-request.js';

/**
 * The estimated size at which a new frame begins. It is as much as a node puts into one log entry. A slow link must
 * also carry a frame and its response before the silence makes the node look dead (`LivenessProbe`).
 */
export const MAX_FRAME_ESTIMATED_BYTES = 1024 * 1024;

/** The session of a request, or undefined if the session does not matter to it. */
const sessionOf = ({ kind, session }: PendingRequest): string | null | undefined =>
  kind === 'read' || kind === 'connection' ? undefined : session;

/** Groups requests into frames: one session per frame, bounded in number and size, in the order given. */
export function buildFrames(
  acknowledgedThrough: number,
  requests: readonly PendingRequest[],
  toSend: (pending: PendingRequest) => SentRequest,
): RequestFrame[] {
  // A fast path for the usual case. Each list below would grow to 17 slots.
  const only = requests.length === 1 ? requests[0] : undefined;
  if (only !== undefined) return [[acknowledgedThrough, sessionOf(only) ?? null, [[only.id, toSend(only)]]]];
  const frames: RequestFrame[] = [];
  let entries: [number, SentRequest][] = [];
  /** The frame's session. Undefined while none of its requests needs one. */
  let session: string | null | undefined;
  let bytes = 0;
  for (const pending of requests) {
    const needed = sessionOf(pending);
    const full = entries.length >= MAX_REQUESTS_PER_FRAME || bytes + pending.bytes > MAX_FRAME_ESTIMATED_BYTES;
    const otherSession = needed !== undefined && session !== undefined && needed !== session;
    if (entries.length > 0 && (full || otherSession)) {
      frames.push([acknowledgedThrough, session ?? null, entries]);
      entries = [];
      bytes = 0;
      session = undefined;
    }
    if (needed !== undefined) session = needed;
    bytes += pending.bytes;
    entries.push([pending.id, toSend(pending)]);
  }
  if (entries.length > 0) frames.push([acknowledgedThrough, session ?? null, entries]);
  return frames;
}
