import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';

const HOST = `
import { Controller, Get, Logger, Module, NotFoundException, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { connect, Latchkey } from '@latchkey/sdk';
import { createEmbeddedStores } from 'latchkey/replica';
import { LatchkeyNode, LatchkeyServerModule } from 'latchkey/server';

@Controller()
class HostController {
  constructor(private readonly client: Latchkey) {}
  @Post('lock') lock() { return this.client.lock('job').run(async ({ fencingToken }) => fencingToken); }
  @Get('missing') missing() { throw new NotFoundException('from the host'); }
  onModuleDestroy() { return this.client.close(); }
}

@Module({
  imports: [LatchkeyServerModule.forRootAsync({ useFactory: async () => ({ storage: createEmbeddedStores, dataDir: 'data', clientPort: 0 }) })],
  controllers: [HostController],
  providers: [{ provide: Latchkey, inject: [LatchkeyNode], useFactory: ({ url }: LatchkeyNode) => connect({ endpoints: [url], requestTimeoutMs: 60_000 }) }],
})
class HostModule {}

void NestFactory.create(HostModule).then(async (app) => {
  app.useGlobalGuards({ canActivate: (context) => context.switchToHttp().getRequest().headers['x-deny'] === undefined });
  await app.listen(0, '127.0.0.1');
  new Logger('Host').log(\`urls \${await app.getUrl()} \${app.get(LatchkeyNode).url}\`);
  process.stdin.resume().on('end', () => app.close());
});`;

describe('a node embedded in a CommonJS Nest application', () => {
  it(
    'starts and stops with it, keeps its data, and shares no route, guard or filter',
    { timeout: INSTALL_TIMEOUT_MS },
    async () => {
      const tsconfig = readFileSync(join(ROOT, 'examples/commonjs-nest/tsconfig.json'), 'utf8');
      await using project = await PackageProject.create({ files: { 'src/main.ts': HOST, 'tsconfig.json': tsconfig } });
      await project.run('tsc');
      let lastToken = 0;
      for (const run of ['first run', 'second run']) {
        const app = project.start('node', ['dist/main.js']);
        const [, host, node] = await app.printed(/\[Host\] urls (\S+) (\S+)/);
        expect(app.output).toContain('[Latchkey:node] started');

        // The node refuses both a foreign origin and an unknown query field.
        const foreign = { method: 'POST', headers: { origin: 'https://other.example' } };
        expect((await fetch(`${node}/v1/leases`, { ...foreign, body: '{"ttlMs":5000}' })).ok).toBe(false);
        const token = Number(await (await fetch(`${host}/lock?unknown=1`, foreign)).text());
        expect(token, run).toBeGreaterThan(lastToken);
        lastToken = token;
        expect(await (await fetch(`${host}/missing`)).json()).toEqual({
          statusCode: 404,
          error: 'Not Found',
          message: 'from the host',
        });
        expect((await fetch(`${host}/v1/status`)).status).toBe(404);
        const denied = { headers: { 'x-deny': '1' } };
        expect((await fetch(`${host}/missing`, denied)).status).toBe(403);
        expect((await fetch(`${node}/v1/status`, denied)).status).toBe(200);

        // The process ends by itself only if the node has released every port and timer.
        app.child.stdin?.end();
        await expect.poll(() => app.child.exitCode).toBe(0);
      }
    },
  );
});
