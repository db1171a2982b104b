import type { ErrorBody, Login } from '@latchkey/contracts';
import type { Credentials } from './credentials.js';

/** With a `token`, it extends that token. */
type LoginRequest = Credentials & { readonly jwt: string };

/** Posts a login to a node. Resolves to its response or its refusal, and rejects if there was neither. */
export type PostLogin = (endpoint: string, request: LoginRequest, signal: AbortSignal) => Promise<Login | ErrorBody>;
