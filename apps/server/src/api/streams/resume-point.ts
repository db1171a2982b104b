import type { IncomingMessage } from 'node:http';
import { wireError } from '@latchkey/node-service';
import { idText, isEventSource, type EventStreamOptions } from './event-stream.js';
import { optionalNumber } from '../input/optional-number.js';

const LAST_EVENT_ID = /^(\d{1,15})(?:@([0-9a-f]{1,16}))?$/;
const ID_LINES = /(?<=^|\n)id: (\d+)\n/g;

/** Where an event stream starts, and what the client knows of the history. */
export type ResumePoint = {
  readonly fromRevision: number | undefined;
  readonly seen: { readonly revision: number; readonly historyId: string | undefined };
};

/** `Last-Event-ID`, which EventSource sends by itself, overrides `fromRevision`. @throws WireError */
export function resumePointOf(
  query: { readonly fromRevision?: string; readonly historyId?: string },
  lastEventId: string | undefined,
): ResumePoint {
  if (lastEventId === undefined || lastEventId === '') {
    const fromRevision = optionalNumber(query.fromRevision);
    if (fromRevision === 0)
      throw wireError('INVALID_ARGUMENT', 'fromRevision: must be 1 or more', { field: 'fromRevision' });
    // `fromRevision` may lie in the future, so it says nothing about the history.
    return { fromRevision, seen: { revision: 0, historyId: query.historyId } };
  }
  const [, digits, historyId] = LAST_EVENT_ID.exec(lastEventId) ?? [];
  if (digits === undefined)
    throw wireError('INVALID_ARGUMENT', 'Last-Event-ID: must be a revision', { field: 'Last-Event-ID' });
  const revision = Number(digits);
  const seen = historyId === undefined ? { revision, historyId: query.historyId } : { revision: 0, historyId };
  return { fromRevision: revision + 1, seen };
}

/**
 * Makes EventSource send the history id when it reconnects. Each write ends with `id: <revision>@<historyId>` in a block
 * without data, which EventSource stores but does not dispatch, so its events keep plain revisions. A program that parses
 * the stream itself may read every id as a number, and gets none of this.
 * @returns undefined unless the request has the headers that the HTML standard prescribes for EventSource
 */
export function historyStamper(
  request: IncomingMessage,
  fromRevision: number | undefined,
  historyId: string | null,
): EventStreamOptions['stamp'] {
  if (historyId === null || !isEventSource(request) || request.headers.pragma !== 'no-cache') return undefined;
  let revision = fromRevision === undefined ? null : fromRevision - 1;
  return (text) => {
    // An event without an id of its own reports the previous one.
    const head = revision === null ? '' : idText(revision);
    for (const [, digits] of text.matchAll(ID_LINES)) revision = Number(digits);
    return [head, revision === null ? '' : `id: ${revision}@${historyId}\n\n`];
  };
}
