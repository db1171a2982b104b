import type { ClientResult, ErrorBody } from '@latchkey/contracts';
import type { UnreadOutput } from './unread-output.js';

/** Where the answers to reads go, each once. */
export interface ReadSink {
  /** Absent for a caller that is not limited. */
  readonly unread?: UnreadOutput;
  succeed(id: number, result: ClientResult): void;
  fail(id: number, error: ErrorBody): void;
}
