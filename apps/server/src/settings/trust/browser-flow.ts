import * as client from 'openid-client';
import { WireError, type Admission } from '@latchkey/node-service';
import { refusal, verifiedClaims } from './admit.js';
import { fetchFromIssuer, readTrimmed } from './issuer-fetch.js';
import type { Trust } from './trust.js';

/** Begins the authorization code flow. The browser keeps `secrets`, so that any node can finish it. @throws WireError */
export async function beginFlow(trust: Trust, pageUrl: string): Promise<{ url: string; secrets: string }> {
  const { configuration, scope } = await providerOf(trust);
  const [verifier, state, nonce] = [client.randomPKCECodeVerifier(), client.randomState(), client.randomNonce()];
  const url = client.buildAuthorizationUrl(configuration, {
    // The issuer redirects only to the addresses that are registered there.
    redirect_uri: pageUrl,
    scope,
    state,
    nonce,
    code_challenge: await client.calculatePKCECodeChallenge(verifier),
    code_challenge_method: 'S256',
  });
  return { url: url.href, secrets: [verifier, state, nonce].join('.') };
}

/** @param pageUrl with the query that the issuer has added @throws WireError */
export async function finishFlow(trust: Trust, pageUrl: string, secrets: string): Promise<Admission> {
  const [pkceCodeVerifier, expectedState, expectedNonce] = secrets.split('.');
  if (!pkceCodeVerifier || !expectedState || !expectedNonce)
    throw refusal('state', 'it was not started in this browser, or took too long; sign in again');
  try {
    const { configuration } = await providerOf(trust);
    const checks = { pkceCodeVerifier, expectedState, expectedNonce };
    const tokens = await client.authorizationCodeGrant(configuration, new URL(pageUrl), checks);
    const claims = await verifiedClaims(tokens.id_token ?? '', trust.issuers);
    // Many issuers leave the address and the groups out of the ID token. Without them, the rule names what is missing.
    const profile = await client.fetchUserInfo(configuration, tokens.access_token, claims.sub ?? '').catch(() => ({}));
    return trust.admitVerified({ ...profile, ...claims });
  } catch (error) {
    if (error instanceof WireError) throw error;
    const { error: code, error_description: description, cause, message } = Object(error);
    const reason =
      typeof code === 'string' ? [code, description].filter(Boolean).join(': ') : (cause?.message ?? message);
    throw refusal('code', `the issuer did not confirm it (${reason})`);
  }
}

async function providerOf({ rules, issuers }: Trust): Promise<{ configuration: client.Configuration; scope: string }> {
  const rule = rules.find(({ dashboard }) => dashboard !== null);
  const keys = issuers.get(rule?.issuer.url ?? '');
  if (!rule?.dashboard || keys === undefined) throw refusal('rules', 'no rule of the trust file has "dashboard: true"');
  const metadata: client.ServerMetadata = keys.metadata ?? (await keys.refresh());
  const { clientSecretFile, scope } = rule.dashboard;
  const secret =
    clientSecretFile === undefined
      ? undefined
      : await readTrimmed(clientSecretFile).catch(({ code }) =>
          Promise.reject(refusal('rules', `cannot read the clientSecretFile of the rule ${rule.name} (${code})`)),
        );
  // Basic is the default of OpenID Connect, for an issuer and for a client.
  const usesBasic = metadata.token_endpoint_auth_methods_supported?.includes('client_secret_basic') ?? true;
  const authentication =
    secret === undefined ? client.None() : (usesBasic ? client.ClientSecretBasic : client.ClientSecretPost)(secret);
  const configuration = new client.Configuration(metadata, rule.audience, undefined, authentication);
  configuration[client.customFetch] = (url, options) =>
    fetchFromIssuer({ ...rule.issuer, bearerFile: undefined }, url, options);
  // The trust file allows plain HTTP only on loopback.
  if (rule.issuer.url.startsWith('http:')) client.allowInsecureRequests(configuration);
  return { configuration, scope };
}
