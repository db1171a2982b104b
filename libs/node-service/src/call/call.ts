import type { CommandOrigin } from '@latchkey/state-machine';
import type { Guard } from '../auth/principal.js';
import type { ReadSink } from './read-sink.js';

/** What a handler knows about one request besides its fields: what the caller may do, and where responses go. */
export type Call = { readonly guard: Guard; readonly sink: ReadSink };

/** The call of a handler that proposes commands of its own, on behalf of `origin`. */
export type RunCall = Call & { readonly origin: CommandOrigin };
