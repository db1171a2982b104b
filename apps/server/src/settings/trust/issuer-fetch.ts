import { readFile } from 'node:fs/promises';
import { Agent, EnvHttpProxyAgent, request } from 'undici';
import { decodeText } from '@latchkey/text';
import { isSafeUrl, type Issuer } from './trust-rules.js';

const FETCH_TIMEOUT_MS = 5_000;
const MAX_RESPONSE_BYTES = 1024 * 1024;

type FetchOptions = { readonly method?: string; readonly headers?: Record<string, string>; readonly body?: unknown };

export const readTrimmed = async (path: string): Promise<string> => decodeText(await readFile(path)).trim();

/** Fetches a URL of the issuer, and follows no redirect. Node's own `fetch` has no option for a CA or a proxy. */
export async function fetchFromIssuer(issuer: Issuer, target: string, options: FetchOptions = {}): Promise<Response> {
  const [url, own] = [new URL(target), new URL(issuer.url)];
  if (!isSafeUrl(url) || (own.protocol === 'https:' && url.protocol !== 'https:'))
    throw new Error(`${url.origin} does not use HTTPS`);
  // Both files are read each time, because Kubernetes rotates them.
  const ca = issuer.caFile === undefined ? undefined : await readTrimmed(issuer.caFile);
  // Kubernetes serves its keys under another name than its issuer's. Only the issuer's own CA can vouch for that name.
  const bearerFile = url.origin === own.origin || ca !== undefined ? issuer.bearerFile : undefined;
  const headers = {
    'user-agent': 'latchkey',
    ...(bearerFile !== undefined && { authorization: `Bearer ${await readTrimmed(bearerFile)}` }),
    ...options.headers,
  };
  // Plain HTTP is safe only on loopback, so it never goes through a proxy.
  const dispatcher = url.protocol === 'https:' ? new EnvHttpProxyAgent({ connect: { ca } }) : new Agent();
  const signal = AbortSignal.timeout(FETCH_TIMEOUT_MS);
  // As an option, the signal would not end a request that is still connecting.
  signal.addEventListener('abort', () => void dispatcher.destroy());
  try {
    const sent = options.body instanceof URLSearchParams ? options.body.toString() : null;
    const response = await request(url, { dispatcher, method: options.method ?? 'GET', headers, body: sent });
    let body = Buffer.alloc(0);
    for await (const chunk of response.body) {
      body = Buffer.concat([body, chunk]);
      if (body.length > MAX_RESPONSE_BYTES) throw new Error(`the response is larger than ${MAX_RESPONSE_BYTES} bytes`);
    }
    const received = Object.entries(response.headers).map(([name, value]): [string, string] => [name, String(value)]);
    return new Response(body, { status: response.statusCode, headers: received });
  } catch (error) {
    throw signal.aborted
      ? new Error(`no response within ${FETCH_TIMEOUT_MS} ms`)
      : (Object(error).errors?.[0] ?? error);
  } finally {
    await dispatcher.destroy();
  }
}
