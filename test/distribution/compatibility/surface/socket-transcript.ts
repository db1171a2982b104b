import { io } from 'socket.io-client';
import { waitFor } from '../../../support/wait-for.js';

export type SocketStep = {
  /** The event from the node that ends the step. */
  readonly until?: string;
} & (
  | { readonly event: string; readonly payload: object; readonly withoutAcknowledgement?: true }
  | { readonly post: string }
);
export type PlayedStep = SocketStep & { readonly acknowledgement?: unknown; readonly received?: unknown };

const PATIENCE_MS = 30_000;
/** Times, random ids and the wording of errors: only their type can be compared. */
const VARYING_FIELD = /^(remainingMs|sinceMs|waitedMs|\w+AtMs|updatedAt|historyId|message)$/;

const comparable = (json: unknown): unknown =>
  JSON.parse(JSON.stringify(json), (name, value: unknown) =>
    VARYING_FIELD.test(name) && value !== null ? `<${typeof value}>` : value,
  );

/** Runs the steps on an empty node, and returns them with what the node sent. */
export async function playSocketScript(url: string, steps: readonly SocketStep[]): Promise<PlayedStep[]> {
  const socket = io(url, { transports: ['websocket'] });
  let received = new Map<string, unknown>();
  socket.onAny((event: string, payload: { changes?: unknown[] }) => {
    // A node may report a watch's position at any time.
    if (payload.changes?.length !== 0 && !received.has(event)) received.set(event, payload);
  });
  const played: PlayedStep[] = [];
  try {
    for (const step of steps) {
      received = new Map();
      let acknowledgement: unknown = null;
      if ('post' in step) await (await fetch(url + step.post, { method: 'POST' })).arrayBuffer();
      else if (step.withoutAcknowledgement) socket.emit(step.event, step.payload);
      else acknowledgement = await socket.timeout(PATIENCE_MS).emitWithAck(step.event, step.payload);
      const { until } = step;
      const what = `${until} after ${JSON.stringify({ ...step, acknowledgement })}`;
      const event = until === undefined ? null : await waitFor(what, () => received.get(until), PATIENCE_MS);
      played.push({ ...step, acknowledgement: comparable(acknowledgement), received: comparable(event) });
    }
  } finally {
    socket.close();
  }
  return played;
}
