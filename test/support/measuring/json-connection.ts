import { Agent, request } from 'node:http';

/** JSON over one keep-alive connection. `fetch` would cost the client more CPU than the request costs the server. */
export class JsonConnection {
  // The agent honours the server's keep-alive timeout only if it has a timeout of its own.
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1, timeout: 60_000 });

  constructor(private readonly url: string) {}

  async call<Body>(method: string, path: string, body?: object): Promise<Body> {
    const options = { method, agent: this.#agent, headers: { 'content-type': 'application/json' } };
    const json = await new Promise<string>((resolve, reject) => {
      const sent = request(this.url + path, options, (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
        response.on('error', reject).on('end', () => {
          if (response.statusCode === 200 || response.statusCode === 201) resolve(text);
          else reject(new Error(`${method} ${path} returned ${response.statusCode}: ${text}`));
        });
      });
      sent.on('error', reject).end(JSON.stringify(body));
    });
    return JSON.parse(json) as Body;
  }

  close(): Promise<void> {
    this.#agent.destroy();
    return Promise.resolve();
  }
}
