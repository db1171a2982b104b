import type { RequestPort } from '../../requests/request-port.js';

/** Calls `revealing` before any request for the plain text of a secret, whichever method makes it. */
export const observeReveals = (requests: RequestPort, revealing: () => void): RequestPort => ({
  requestTimeoutMs: requests.requestTimeoutMs,
  submit: (request, options) => requests.submit(request, options),
  call: (request, options) => {
    if (request.op === 'configReveal' || ('reveal' in request && request.reveal)) revealing();
    return requests.call(request, options);
  },
});
