import { ClientCore } from './client-core.js';
import type { ConnectOptions } from './connect-options.js';
import { checkConnectOptions, readSettings } from './connect-options.js';
import { SignIn } from './credentials/sign-in.js';
import { signedInConnector } from './credentials/signed-in-connector.js';
import { Latchkey } from './latchkey.js';
import { createHeartbeat } from './node/create-heartbeat.js';
import { newLeaseId } from './node/lease-id.js';
import { postLogin } from './node/post-login.js';
import { ProcessHandles } from './node/process-handles.js';
import { createSocketConnector } from './node/socket-connector.js';
import { DeferredHeartbeat } from './session/deferred-heartbeat.js';

/**
 * Connects to a cluster and makes a session.
 * @throws InvalidArgumentError for a wrong option; UnauthenticatedError for missing or invalid credentials;
 * UnavailableError when no node responds within `requestTimeoutMs`; LatchkeyError with the code
 * TOO_MANY at the cluster's lease limit; the signal's reason
 */
export async function connect(options: ConnectOptions): Promise<Latchkey> {
  checkConnectOptions(options);
  const settings = readSettings(options);
  options.signal?.throwIfAborted();
  if (options.platform !== undefined) return options.platform.connect(settings, options.signal);
  const handles = new ProcessHandles();
  const { clock } = handles;
  const connector = handles.track(createSocketConnector(settings.clientName ?? undefined));
  const signIn: SignIn | undefined =
    options.idToken &&
    new SignIn({
      ...settings,
      idToken: options.idToken,
      tls: settings.credentials?.().tls,
      post: postLogin,
      clock,
      random: Math.random,
      connected: () => core.endpoint,
      reconnect: (token) => core.useCredentials(token === undefined ? {} : { token }),
    });
  const core: ClientCore = new ClientCore(
    {
      clock,
      signIn,
      connector: signIn === undefined ? connector : signedInConnector(connector, signIn, clock),
      heartbeat: new DeferredHeartbeat(
        (credentials) => createHeartbeat(settings.endpoints, settings.clientName, credentials, { handles }),
        settings.credentials?.() ?? {},
      ),
      random: Math.random,
      newLeaseId,
      unref: handles.unref,
    },
    settings,
  );
  signIn?.start();
  await core.open(options.signal);
  return new Latchkey(core);
}
