import type { Server } from 'node:http';
import { expect, type TestContext } from 'vitest';
import type { Contact } from '@latchkey/replica';
import { createLoggers } from '../../../../apps/server/src/logging/part-logger.js';
import { buildNode } from '../../../../apps/server/src/application/node-process.js';
import { readSettings } from '../../../../apps/server/src/settings/read-settings.js';
import type { NodeSettings } from '../../../../apps/server/src/settings/settings.js';
import { Front } from '../../../../apps/server/src/standby/front/front.js';
import { callNode, type HttpCall } from '../../../../apps/server/src/test-support/http-call.js';
import { waitFor } from '../../../support/wait-for.js';

type Variables = Readonly<Record<string, string>>;
export type ServingNode = { readonly server: Server; stop(): Promise<void> };
export type TestFront = {
  readonly front: Front;
  readonly url: string;
  readonly port: number;
  readonly log: string[];
  readonly call: HttpCall;
  /** Starts an empty node in memory, and serves it. */
  serve(): Promise<ServingNode>;
  /** Resolves once the link is up. */
  follow(target: Contact): Promise<void>;
};

export const OWN_METRICS = 'own_metric 1\n';

/** Real fronts and nodes in this process. The test plays the election, so it decides what happens when. */
export class Fronts {
  private readonly roster = new Map<string, Contact>();

  constructor(private readonly test: TestContext) {}

  async pair(variables: Variables = {}): Promise<{ active: TestFront; standby: TestFront; node: ServingNode }> {
    const [active, standby] = [await this.open(variables), await this.open(variables)];
    const node = await active.serve();
    await standby.follow(active.front.contact);
    return { active, standby, node };
  }

  async open(variables: Variables = {}, overrides: Partial<NodeSettings> = {}): Promise<TestFront> {
    const settings = {
      ...readSettings({ LATCHKEY_STORAGE: 'memory', LATCHKEY_CLIENT_PORT: '0', ...variables }),
      ...overrides,
    };
    const log: string[] = [];
    const loggers = createLoggers({
      ...settings,
      levels: settings.logLevels,
      destination: { write: (line) => log.push(line) },
    });
    const front = await Front.open(settings, loggers, {
      contactOf: async (publicKey) => this.roster.get(publicKey) ?? null,
      onLinkChanged: () => undefined,
      metrics: async () => OWN_METRICS,
    });
    this.roster.set(front.contact.publicKey, front.contact);
    this.test.onTestFinished(async () => {
      await front.close();
      expect(log.filter((line) => line.includes('unexpectedly'))).toEqual([]);
    });
    return {
      front,
      log,
      url: front.url,
      port: Number(new URL(front.url).port),
      call: (...parameters) => callNode(front.url, ...parameters),
      serve: async () => {
        const { app, start, stop, clusterNode } = await buildNode(settings, loggers, {
          onFailed: fail,
          onRemoved: fail,
        });
        this.test.onTestFinished(stop);
        await app.init();
        await start();
        await clusterNode.replica.readBarrier();
        front.serve(app.getHttpServer());
        return { server: app.getHttpServer(), stop };
      },
      follow: async (target) => {
        front.forward(target);
        await waitFor('the link', () => front.reachesTarget || null);
      },
    };
  }
}

const fail = (error?: unknown): void => expect.fail(`the node has ended: ${String(error)}`);
