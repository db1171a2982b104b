import type { ResultOf } from '@latchkey/contracts';
import type { RequestPort } from '../../requests/request-port.js';
import { configValue } from '../config-entry.js';
import type { RevealedSecrets } from './revealed-secrets.js';

type Observer = { hasSeenSecrets: boolean; readonly secrets: RevealedSecrets };

/** Tells the observer of any request for the plain text of a secret, whichever method makes it, before the caller has the result. */
export const observeReveals = (requests: RequestPort, observer: Observer): RequestPort => ({
  requestTimeoutMs: requests.requestTimeoutMs,
  submit: (request, options) => requests.submit(request, options),
  call: (request, options) => {
    const isExport = 'reveal' in request && request.reveal;
    if (request.op === 'configReveal' || isExport) observer.hasSeenSecrets = true;
    if (isExport) observer.secrets.addUnknown();
    const result = requests.call(request, options);
    // The compiler does not narrow the result by the operation.
    const revealed = request.op === 'configReveal' ? (result as Promise<ResultOf<'configReveal'>>) : undefined;
    revealed?.then(
      ({ secrets }) => secrets.forEach((each) => 'value' in each && observer.secrets.add(configValue(each.value))),
      () => undefined,
    );
    return result;
  },
});
