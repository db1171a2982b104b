import { MAX_REQUESTS_PER_FRAME, type ClientRequest, type RequestFrame } from '@latchkey/contracts';
import type { PendingRequest } from './pending-request.js';

/**
 * Estimated bytes after which a new frame is begun. As much as a node puts into one log entry; and a slow line must have carried a frame, and its answer,
 * before the silence makes the node look dead (`LivenessProbe`).
 */
export const MAX_FRAME_ESTIMATED_BYTES = 1024 * 1024;

/** Undefined if the session does not matter to the request. */
const sessionOf = ({ kind, session }: PendingRequest): string | null | undefined =>
  kind === 'read' || kind === 'connection' ? undefined : session;

/** Groups requests into frames: one session per frame, bounded in number and size, in the order given. */
export function buildFrames(acknowledgedThrough: number, requests: readonly PendingRequest[]): RequestFrame[] {
  // The usual case. Each list below would grow to 17 slots.
  const only = requests.length === 1 ? requests[0] : undefined;
  if (only !== undefined) return [[acknowledgedThrough, sessionOf(only) ?? null, [[only.id, only.request]]]];
  const frames: RequestFrame[] = [];
  let entries: [number, ClientRequest][] = [];
  /** undefined = only requests so far to which the session does not matter. */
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
    entries.push([pending.id, pending.request]);
  }
  if (entries.length > 0) frames.push([acknowledgedThrough, session ?? null, entries]);
  return frames;
}
