import { Logger } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createMemoryStores, LogStoreError } from '../package/replica.js';
import { LatchkeyNode, LatchkeyServerModule, type LatchkeyServerOptions } from '../package/server.js';

// In the package the node has its own copy of Nest. Here it shares the host's, whose logger it must not replace.
beforeEach(() => {
  Logger.overrideLogger(false);
  const override = vi.spyOn(Logger, 'overrideLogger').mockReturnValue(undefined);
  return () => override.mockRestore();
});

async function embed(options: LatchkeyServerOptions): Promise<LatchkeyNode> {
  const module = LatchkeyServerModule.forRoot({ clientPort: 0, ...options });
  const host = await NestFactory.createApplicationContext(module, { logger: false, abortOnError: false });
  onTestFinished(() => host.close());
  return host.get(LatchkeyNode);
}

describe('LatchkeyServerModule', () => {
  it('serves its own routes and errors beside a host on Express', async () => {
    const module = LatchkeyServerModule.forRoot({ storage: 'memory', clientPort: 0 });
    const host = await NestFactory.create(module, new ExpressAdapter(), { logger: false, abortOnError: false });
    onTestFinished(() => host.close());
    await host.listen(0, '127.0.0.1');
    const node = host.get(LatchkeyNode);
    await expect.poll(() => node.isReady).toBe(true);

    const put = (url: string) => fetch(`${url}/v1/kv/key`, { method: 'PUT', body: '{"value":"1"}' });
    const [ofNode, ofHost] = [await put(node.url), await put(await host.getUrl())];
    expect([ofNode.status, ofNode.headers.get('x-powered-by')]).toEqual([200, null]);
    expect([ofHost.status, ofHost.headers.get('x-powered-by')]).toEqual([404, 'Express']);
    expect(await ofHost.json()).toMatchObject({ statusCode: 404 });
  });

  it('stops the node, not the host, when its store fails for good', async () => {
    const stores = await createMemoryStores();
    const onFailure = vi.fn();
    const node = await embed({ storage: () => stores, onFailure });
    await expect.poll(() => node.isReady).toBe(true);

    const fenced = new LogStoreError('fenced', 'another process has the store');
    vi.spyOn(stores.logStore, 'persist').mockRejectedValue(fenced);
    const close = vi.spyOn(stores.logStore, 'close');
    await fetch(`${node.url}/v1/kv/key`, { method: 'PUT', body: '{"value":"1"}' }).catch(() => undefined);

    await expect.poll(() => onFailure.mock.calls).toEqual([[fenced]]);
    expect(node.isReady).toBe(false);
    expect(close).toHaveBeenCalled();
  });

  it("fails the host's start for a wrong setting or a port in use", async () => {
    await expect(embed({ storage: 'memory', settings: { heartbeetMs: 5 } })).rejects.toThrow('LATCHKEY_HEARTBEET_MS');
    const { url } = await embed({ storage: 'memory' });
    await expect(embed({ storage: 'memory', clientPort: Number(new URL(url).port) })).rejects.toThrow('EADDRINUSE');

    const stores = await createMemoryStores();
    const close = vi.spyOn(stores.logStore, 'close');
    const peer = { peerPort: Number(new URL(url).port), peerSecret: 'the secret of this test' };
    await expect(embed({ storage: () => stores, ...peer })).rejects.toMatchObject({ code: 'EADDRINUSE' });
    expect(close).toHaveBeenCalled();
  });
});
