import type { ClientResult, ErrorBody } from '@latchkey/contracts';
import type { UnreadOutput } from './unread-output.js';

/** Receives the response to each read, exactly once. */
export interface ReadSink {
  /** Absent for a caller that is not limited. */
  readonly unread?: UnreadOutput;
  succeed(id: number, result: ClientResult): void;
  fail(id: number, error: ErrorBody): void;
}
