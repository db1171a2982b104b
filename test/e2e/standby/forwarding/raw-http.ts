import { request as plainRequest, type IncomingHttpHeaders } from 'node:http';
import { request as secureRequest, type RequestOptions } from 'node:https';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';

export type Exchange = { status: number | undefined; headers: IncomingHttpHeaders; body: string; isReused: boolean };

/** Unlike `fetch`, it sends any header, and on the connection that the test chooses. */
export function exchange(url: string, options: RequestOptions = {}, body?: string | Buffer): Promise<Exchange> {
  return new Promise((resolve, reject) => {
    const request = (url.startsWith('https') ? secureRequest : plainRequest)(url, { agent: false, ...options });
    request.on('response', (response) => {
      const { statusCode: status, headers } = response;
      buffer(response).then(
        (bytes) => resolve({ status, headers, body: String(bytes), isReused: request.reusedSocket }),
        reject,
      );
    });
    request.on('error', reject).end(body);
  });
}

/** Sends the text as it is, and returns all that arrives until the connection closes. */
export async function sendRaw(port: number, text: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(text, 'latin1');
  return (await buffer(socket)).toString('latin1');
}
