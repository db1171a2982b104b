import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { errorBody } from '@latchkey/contracts';
import { codeOf } from '@latchkey/text';
import { hangUpHint, tlsFailure } from '../credentials/tls-failure.js';
import type { PostLogin } from '../ports/login.js';
import { readJsonBody } from './json-body.js';

const OLD_NODE = 'the node has no route to sign in; idToken needs Latchkey 2.0 or newer on every node';

export const postLogin: PostLogin = async (endpoint, { tls, ...login }, signal) => {
  const url = `${endpoint}/v1/auth/login`;
  const options = { method: 'POST', headers: { 'content-type': 'application/json' }, signal, agent: false };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    (url.startsWith('https:') ? httpsRequest(url, { ...options, ...tls }, resolve) : httpRequest(url, options, resolve))
      .on('error', (error) =>
        reject(new Error(tlsFailure(error) ?? (error.message || String(codeOf(error))) + hangUpHint(endpoint, error))),
      )
      .end(JSON.stringify(login));
  });
  const body = Object(await readJsonBody(response));
  if (response.statusCode === 200 && typeof body.token === 'string' && body.ttlMs > 0) return body;
  // A proxy's JSON may have a code, too.
  if (typeof body.retry !== 'string' || !body.details) throw new Error(`HTTP status ${response.statusCode}`);
  return response.statusCode === 404 ? errorBody('UPGRADE_REQUIRED', OLD_NODE) : body;
};
