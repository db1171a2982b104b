import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

type Manifest = { readonly readme: string; readonly homepage?: string; readonly repository: object };
type Packument = {
  readonly versions: Record<string, Manifest>;
  readonly _attachments: Record<string, { readonly data: string }>;
};

/** An npm registry for the scope `@example`, which serves what `npm publish` has sent. */
export class LoopbackRegistry implements Disposable {
  readonly packages = new Map<string, Packument>();
  /** Answers a publication with 404, as npm does after a failed exchange of tokens. */
  refuses = false;
  readonly #server = createServer((request, response) => void this.#serve(request, response));

  static async start(): Promise<LoopbackRegistry> {
    const registry = new LoopbackRegistry();
    await once(registry.#server.listen(0, '127.0.0.1'), 'listening');
    return registry;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`;
  }

  /** Other packages still come from the usual registry. */
  get npmrc(): string {
    return `@example:registry=${this.url}\n${this.url.slice('http:'.length)}:_authToken=test\naudit=false\n`;
  }

  [Symbol.dispose](): void {
    this.#server.close();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [name = '', file] = decodeURIComponent(request.url ?? '')
      .slice(1)
      .split('/-/');
    const known = this.packages.get(name);
    if (request.method === 'PUT') {
      const sent = (await json(request)) as Packument;
      if (this.refuses) return void response.writeHead(404).end('{}');
      if (Object.keys(sent.versions).some((version) => known?.versions[version]))
        return void response.writeHead(403).end('{}');
      const versions = { ...known?.versions, ...sent.versions };
      this.packages.set(name, { ...sent, versions });
      response.end('{}');
    } else if (known === undefined) response.writeHead(404).end('{}');
    else if (file === undefined) response.end(JSON.stringify(known));
    else response.end(known['_attachments'][file]?.data ?? '', 'base64');
  }
}
