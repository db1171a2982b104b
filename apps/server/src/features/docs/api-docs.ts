import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { INestApplication } from '@nestjs/common';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { TOKEN_HEADER } from '../../admission/request-credentials.js';

const ASSETS: ReadonlyMap<string, string> = new Map([
  ['swagger-ui.css', 'text/css; charset=utf-8'],
  ['swagger-ui-bundle.js', 'text/javascript; charset=utf-8'],
  ['favicon-32x32.png', 'image/png'],
]);

/** The page's HTML. Links are relative, so that it works behind a proxy with a path prefix. */
const pageText = (folder: string): string => `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>Latchkey API</title>
<link rel="icon" href="${folder}favicon-32x32.png"><link rel="stylesheet" href="${folder}swagger-ui.css"></head>
<body><div id="ui"></div><script src="${folder}swagger-ui-bundle.js"></script><script src="${folder}start.js"></script></body></html>
`;
/**
 * The script that starts Swagger UI. It sends the token in its own header, because a proxy with Basic authentication
 * needs `Authorization` for itself. It also strips credentials from the URL, which `fetch` would refuse.
 */
const START_SCRIPT = `const url = Object.assign(new URL('openapi.json', document.currentScript.src), { username: '', password: '' });
function requestInterceptor(request) {
  const { authorization, Authorization = authorization, ...others } = request.headers;
  if (Authorization?.startsWith('Bearer '))
    request.headers = { ...others, '${TOKEN_HEADER}': Authorization.slice('Bearer '.length) };
  return request;
}
SwaggerUIBundle({ url: url.href, dom_id: '#ui', requestInterceptor });
`;

export type DocsFile = { readonly contentType: string; readonly content: string | Buffer };

/** The files of `/docs`. Nothing is loaded before it is requested. */
export class ApiDocs {
  private document: Promise<Buffer> | null = null;
  private readonly assets = new Map<string, Buffer>();
  private app: INestApplication | null = null;

  /** The application whose routes are described. Set late, because Nest creates it after its providers. */
  describe(app: INestApplication): void {
    this.app = app;
  }

  page(url: string): DocsFile {
    return { contentType: 'text/html; charset=utf-8', content: pageText(/^[^?]*\/(\?|$)/.test(url) ? '' : 'docs/') };
  }

  /** Null when there is no such file. */
  async file(name: string): Promise<DocsFile | null> {
    if (name === 'start.js') return { contentType: 'text/javascript; charset=utf-8', content: START_SCRIPT };
    if (name === 'openapi.json')
      return { contentType: 'application/json; charset=utf-8', content: await this.openApi() };
    const contentType = ASSETS.get(name);
    if (contentType === undefined) return null;
    // Anyone may ask, so concurrent requests share one copy.
    const content = this.assets.get(name) ?? readFileSync(join(assetFolder(), name));
    this.assets.set(name, content);
    return { contentType, content };
  }

  private openApi(): Promise<Buffer> {
    this.document ??= this.build();
    return this.document;
  }

  private async build(): Promise<Buffer> {
    const { app } = this;
    if (app === null) throw new Error('the application is not there yet');
    const { buildOpenApiDocument } = await import('./openapi-document.js');
    // Yield, because loading the module has used up this turn of the event loop.
    await setImmediate();
    // Cached as bytes. Otherwise each waiting request would encode it, all in one turn of the event loop.
    return Buffer.from(JSON.stringify(await eventLoopScheduler.share(buildOpenApiDocument(app))));
  }
}

/** Swagger UI's directory: the bundled copy, or else the one that @nestjs/swagger depends on. */
function assetFolder(): string {
  const bundled = fileURLToPath(new URL('../swagger-ui', import.meta.url));
  if (existsSync(bundled)) return bundled;
  const own = createRequire(import.meta.url);
  const swagger = createRequire(own.resolve('@nestjs/swagger'));
  return dirname(swagger.resolve('swagger-ui-dist/package.json'));
}
